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
import { withReplicator } from "../../../support/copy/psync-follow.ts";
import { RandomWrites } from "../../../support/copy/random-writes.ts";
import { pickSeed, pickSeeds, seeded } from "../../../support/random.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";

/** The other files of this folder follow slotmesh outside a soak. */
const SOURCES = variants(
  PRODUCTS.flatMap((product) => ["standalone", "clustered"].map((kind) => [product, kind] as const)),
  2,
  5,
  7,
).filter(([product]) => hasProduct(product));

const scope = fileScope();
const sources = new Map<string, TestDeployment>();
let cluster: TestDeployment;

beforeAll(async () => {
  // A new cluster is idle for seconds before it is ok, so all start together.
  const starts = SOURCES.map(async ([product, kind]) => {
    const size = kind === "clustered" && { masters: repetitions(2, 3) };
    sources.set(`${product} ${kind}`, await startDeployment(scope, { product, ...size }));
  });
  [cluster] = await Promise.all([startDeployment(scope, { masters: 2 }), ...starts]);
});

async function followRandomWrites(
  source: TestDeployment,
  target: TestDeployment,
  databases = [0],
): Promise<void> {
  for (const seed of pickSeeds(repetitions(1, 10)))
    await seeded(async () => {
      await source.empty();
      // Without short expiries, fewer keys are recopied, so the comparison checks more replayed commands.
      const writes = new RandomWrites(source, seed, { databases, hasShortExpiries: false });
      const expiringWrites = new RandomWrites(source, seed + 1e6, { databases });
      await writes.run(200);
      writes.start();
      await withReplicator(source, target, {}, async (replicator) => {
        await replicator.copied;
        await writes.untilMore(repetitions(300, 500));
        await writes.stop();
        await replicator.catchUp();
        expect(await differences(source, target)).toEqual([]);
        await expiringWrites.run(repetitions(300, 500));
        await expiringWrites.stop();
        await replicator.catchUp();
        expect(await differences(source, target)).toEqual([]);
      });
    }, seed);
}

test.each(SOURCES)("%s, %s", (product, kind) =>
  followRandomWrites(sources.get(`${product} ${kind}`)!, cluster),
);

test("several databases, into a single server", async () =>
  followRandomWrites(sources.get("redis-7.0 standalone")!, await startDeployment(scope), [0, 3]));

test("import --follow ends equal after SIGINT", async () => {
  const source = sources.get("redis-7.0 standalone")!;
  await source.empty();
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
