// Tests that `snapshot()` and `restore()` carry index definitions, and that `reset()` drops them.
import { expect, test } from "bun:test";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const config = { "cluster-node-timeout": 600_000, "search-timeout": 600_000 };
const HANDLES = {
  server: () => startServer({ config }),
  "server with a renamed FLUSHALL": () =>
    startServer({ config: { ...config, "rename-command": ["FLUSHALL", ""] } }),
  cluster: () => startCluster({ masters: 2, replicas: 1, config }),
};

test.each(Object.entries(HANDLES))("on a %s", async (_, start) => {
  const handle = await start();
  scope.defer(() => handle.stop());
  const nodes = "nodes" in handle ? handle.nodes : [handle];
  const run = async (line: string, { port } = nodes[0]!): Promise<unknown> => {
    const client = await Client.open(port);
    return await client.must(...line.split(" ")).finally(() => client.close());
  };
  const expectEverywhere = async (names: string[]): Promise<void> => {
    for (const node of nodes) expect(await run("FT._LIST", node)).toEqual(names);
  };
  const expectDocuments = async (count: number): Promise<void> =>
    expect(await run("FT.SEARCH i * LIMIT 0 0")).toEqual([count]);

  await run("FT.CREATE i SCHEMA n NUMERIC");
  for (const key of ["a", "b"]) await handle.command("HSET", key, "n", "1");
  const snapshot = await handle.snapshot();
  await run("FT.DROPINDEX i");
  await run("FT.CREATE later SCHEMA n NUMERIC");
  await handle.restore(snapshot);
  await expectEverywhere(["i"]);
  await expectDocuments(2);

  await handle.reset({ keepSetup: true });
  await expectEverywhere(["i"]);
  await expectDocuments(0);

  await handle.reset();
  await expectEverywhere([]);
  await handle.restore(snapshot);
  await expectDocuments(2);

  // A stopped node makes the reset restart all nodes.
  await nodes.at(-1)!.kill();
  await handle.reset({ keepSetup: true });
  await expectEverywhere(["i"]);
  await handle.reset();
  await run("FT.CREATE i SCHEMA n NUMERIC");
  await eventually(() => expectEverywhere(["i"]).then(() => true));
});

longTest("each master of a Sentinel set keeps its own indexes", async () => {
  await using set = await startSentinels({ masters: 2, replicas: 1, downAfterMs: 600_000 });
  const [first, second] = set.masters;
  const namesOf = (): Promise<unknown[]> =>
    Promise.all(set.masters.map((master) => master.command("FT._LIST")));
  await first!.command("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  await second!.command("FT.CREATE", "j", "SCHEMA", "n", "NUMERIC");
  const snapshot = await set.snapshot();
  await set.reset();
  expect(await namesOf()).toEqual([[], []]);
  await set.restore(snapshot);
  expect(await namesOf()).toEqual([["i"], ["j"]]);
});

const DATABASE_HANDLES = {
  server: HANDLES.server,
  cluster: () =>
    startCluster({ masters: 2, replicas: 1, config: { ...config, "cluster-pinned-databases": "yes" } }),
};

test.each(Object.entries(DATABASE_HANDLES))("the indexes of other databases on a %s", async (_, start) => {
  const handle = await start();
  scope.defer(() => handle.stop());
  const nodes = "nodes" in handle ? handle.nodes : [handle];
  const inBoth = (line: string): Promise<unknown[]> =>
    Promise.all([1, 2].map((database) => handle.commandIn(database, ...(line.split(" ") as [string]))));

  await inBoth("FT.CREATE i SCHEMA n NUMERIC");
  await handle.commandIn(1, "HSET", "a", "n", "1");
  const snapshot = await handle.snapshot();
  await inBoth("FT.DROPINDEX i");
  await inBoth("FT.CREATE later SCHEMA n NUMERIC");
  await handle.restore(snapshot);
  expect(await inBoth("FT._LIST")).toEqual([["i"], ["i"]]);
  expect(await inBoth("FT.SEARCH i * LIMIT 0 0")).toEqual([[1], [0]]);
  // Only the shard that owns a database has its index.
  for (const node of nodes)
    expect(await node.command("INFO", "search")).toContain(
      `search_number_of_indexes:${"nodes" in handle ? 1 : 2}`,
    );

  await nodes.at(-1)!.kill();
  await handle.reset({ keepSetup: true });
  expect(await inBoth("FT.SEARCH i * LIMIT 0 0")).toEqual([[0], [0]]);
  await handle.reset();
  expect(await inBoth("FT._LIST")).toEqual([[], []]);
});
