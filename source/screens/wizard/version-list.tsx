import { Box } from 'ink';
import { type ReactNode, useContext } from 'react';
import { FocusContext } from '../components/keyboard';
import { Fill, Indent } from '../components/layout';
import { windowTop } from '../components/scroll-view';
import { Select } from '../components/select';
import { Line, Paragraph } from '../components/text';
import type { Props } from '../state';
import { isChoosing, versionChoices } from './answers';
import { lackText, outlookText, versionNote } from './text';

/** The versions to choose from, and what the current one implies. */
export function VersionList({ state: { wizard }, dispatch }: Props): ReactNode {
  const isFocused = useContext(FocusContext);
  const versions = versionChoices(wizard);
  if (versions.length === 0) return <NoVersions isReading={wizard.versions === undefined} />;
  const { value } = wizard.texts.KUBE_VERSION;
  const lack = lackText(value);
  const marked = versions.indexOf(value);
  const choices = versions.map(id => ({ id, label: id, note: versionNote(wizard, id) }));
  return (
    <>
      <Fill>
        {height => (
          <Box flexShrink={0} marginLeft={2} marginTop={-windowTop(marked, versions.length, height)}>
            {/* While a version is typed, the list only follows it. */}
            <FocusContext.Provider value={isFocused && isChoosing(wizard)}>
              <Select choices={choices} marked={marked} dispatch={dispatch} />
            </FocusContext.Provider>
          </Box>
        )}
      </Fill>
      <Indent>
        {lack !== undefined && <Paragraph tone="warning">{lack}</Paragraph>}
        <Line tone="faint">{outlookText(value)}</Line>
      </Indent>
    </>
  );
}

function NoVersions({ isReading }: { readonly isReading: boolean }): ReactNode {
  return (
    <Indent by={3}>
      {isReading ? (
        <Line tone="faint">· reading the available versions …</Line>
      ) : (
        <Line tone="warning">▲ found none that this installer supports: type a version</Line>
      )}
    </Indent>
  );
}
