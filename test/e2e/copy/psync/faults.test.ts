// Follows under random writes while the target stalls and the source drops the replicator's connections.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { differences } from "../../../support/copy/compare.ts";
import { hasProduct, type ProductName, startDeployment } from "../../../support/copy/deployments.ts";
import { whileStalled, withReplicator } from "../../../support/copy/psync-follow.ts";
import { RandomWrites } from "../../../support/copy/random-writes.ts";
import { pickSeeds, seeded } from "../../../support/random.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";

const PAIRS: readonly (readonly [ProductName, ProductName])[] = [
  ["redis-7.0", "redis-7.0"],
  ["slotmesh", "redis"],
  ["redis", "valkey"],
  ["valkey", "slotmesh"],
];

const scope = fileScope();

for (const [from, to] of variants(PAIRS, 0))
  test.skipIf(!hasProduct(from) || !hasProduct(to))(`from ${from} into a cluster of ${to}`, async () => {
    const [source, target] = await Promise.all([
      // The writes continue however long the target stalls, and the backlog must keep them all.
      startDeployment(scope, { product: from, flags: { "repl-backlog-size": "200mb" } }),
      startDeployment(scope, { product: to, masters: 2 }),
    ]);
    const entry = { ...source.target, ...(await source.addUser("replicator", "~* &* +@all")) };
    const dropConnections = (): Promise<unknown> => source.onMasters("CLIENT", "KILL", "USER", "replicator");
    for (const seed of pickSeeds(repetitions(1, 10)))
      await seeded(async (random) => {
        await source.empty();
        const writes = new RandomWrites(source, seed, { hasShortExpiries: random.chance(0.5) });
        await withReplicator(source, target, { entry }, async (replicator) => {
          await replicator.catchUp();
          writes.start();
          for (let round = 0; round < repetitions(2, 3); round++) {
            await whileStalled(target, () => writes.untilMore(random.below(200)));
            await writes.untilMore(random.below(50));
            await dropConnections();
            if (random.chance(0.5)) await replicator.catchUp();
          }
          await writes.stop();
          await replicator.catchUp();
          expect(await differences(source, target)).toEqual([]);
        });
      }, seed);
  });
