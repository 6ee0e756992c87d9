import { Random } from '../support/random';
import { tried } from './damage';

/** Tries a property on generated cases. Each has its own seed, which a failure names. */
export async function forSeeds(rounds: number, property: (random: Random) => unknown): Promise<void> {
  for (let seed = 1; seed <= rounds; seed += 1) {
    await tried(
      () => property(new Random(seed)),
      () => `seed ${seed}`,
    );
  }
}
