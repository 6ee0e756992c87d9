import { expect, it } from 'vitest';
import { valuesIn, vrrpIn, withoutSettings, withSetting } from '../../source/formats/keepalived';

const PEERS = '    unicast_peer {\n        10.0.0.2\n    }\n';
const TEXT = `global_defs { vrrp_version 2 }
vrrp_script check {
    script "/check # {"
}
vrrp_instance one {
    ! virtual_router_id 1
\tvirtual_router_id   77 # was 51
    advert_int 0.3
    authentication {
        auth_pass {{password}}
    }
${PEERS}    @tracked@track_interface {
    @tracked@}
    virtual_ipaddress
    {
        # 10.0.0.99/32
        10.0.0.100/32 dev @interface@
    }
}
vrrp_instance two { virtual_router_id 78 }
`;

it('reads the settings in any layout, but not from comments', () => {
  expect(vrrpIn(TEXT)).toEqual({
    address: '10.0.0.100',
    routerId: 77,
    version: 2,
    intervalMs: 300,
    password: '{{password}}',
  });
  expect(valuesIn(TEXT, 'virtual_router_id')).toEqual(['77', '78']);
  expect(valuesIn(TEXT, 'script')).toEqual(['/check # {']);
});

it('reads what is left of a damaged configuration', () => {
  expect(vrrpIn(TEXT.slice(0, TEXT.indexOf('advert_int')))).toEqual({ routerId: 77, version: 2 });
  expect(vrrpIn('} { virtual_router_id x\n')).toEqual({});
});

it('keeps the other bytes of an edited configuration', () => {
  expect(withSetting(TEXT, 'auth_pass', 'a$1')).toBe(TEXT.replace('{{password}}', () => 'a$1'));
  expect(withSetting(TEXT, 'priority', '1')).toBe(TEXT);
  expect(withoutSettings(TEXT, ['unicast_peer', 'advert_int'])).toBe(
    TEXT.replace(PEERS, '').replace('    advert_int 0.3\n', ''),
  );
});
