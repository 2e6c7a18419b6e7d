// Follows every kind of source with PSYNC under random writes, and compares the result.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { reportOf, spawnCli } from "../../../support/copy/cli.ts";
import { differences } from "../../../support/copy/compare.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../../support/copy/deployments.ts";
import { withFollower } from "../../../support/copy/psync-follow.ts";
import { RandomWrites } from "../../../support/copy/random-writes.ts";
import { pickSeed, pickSeeds, seeded } from "../../../support/random.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";

const scope = fileScope();
let cluster: TestDeployment;

beforeAll(async () => {
  cluster = await startDeployment(scope, { masters: 2 });
});

async function followRandomWrites(
  source: TestDeployment,
  target: TestDeployment,
  databases = [0],
): Promise<void> {
  for (const seed of pickSeeds(repetitions(1, 20)))
    await seeded(async () => {
      await source.empty();
      // Without short expiries, fewer keys are recopied, so the comparison checks more replayed commands.
      const writes = new RandomWrites(source, seed, { databases, hasShortExpiries: false });
      const expiringWrites = new RandomWrites(source, seed + 1e6, { databases });
      await writes.run(200);
      writes.start();
      await withFollower(source, target, {}, async (follower) => {
        await follower.copied;
        await writes.untilMore(500);
        await writes.stop();
        await follower.catchUp();
        expect(await differences(source, target)).toEqual([]);
        await expiringWrites.run(500);
        await expiringWrites.stop();
        await follower.catchUp();
        expect(await differences(source, target)).toEqual([]);
      });
    }, seed);
}

for (const product of PRODUCTS)
  for (const masters of product === "slotmesh" ? variants([undefined, 3], 0) : [undefined, 3])
    test.skipIf(!hasProduct(product))(`${product}, ${masters ? "clustered" : "standalone"}`, async () => {
      const source = await startDeployment(scope, { product, ...(masters && { masters }) });
      await followRandomWrites(source, cluster);
    });

test("several databases, into a single server", async () => {
  const [source, target] = await Promise.all([
    startDeployment(scope, { product: "redis-7.0" }),
    startDeployment(scope),
  ]);
  await followRandomWrites(source, target, [0, 3]);
});

test("import --follow ends equal after SIGINT", async () => {
  const source = await startDeployment(scope, { product: "redis-7.0" });
  const writes = new RandomWrites(source, pickSeed());
  await cluster.empty();
  writes.start();
  const child = spawnCli(scope, ["import", source.url, cluster.address, "--follow", "--yes", "--json"]);
  await child.waitForOutput("Following the source");
  await writes.untilMore(300);
  await writes.stop();
  child.kill("SIGINT");
  expect((await child.exited).code).toBe(0);
  expect(reportOf({ stdout: await child.stdout })).toMatchObject({ ok: true, method: "psync" });
  expect(await differences(source, cluster)).toEqual([]);
});
