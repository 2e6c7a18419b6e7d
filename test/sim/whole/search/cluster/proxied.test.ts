// Search on a pinned database through the proxy.
import { expect } from "bun:test";
import type { Plain } from "../../../../support/resp.ts";
import { run } from "../../scenarios/support/pinned.ts";
import { SLOT, startBoth } from "../../scenarios/support/proxied.ts";
import { migrateSlot, scenario, untilPromoted } from "../../steps.ts";
import { slowDownIndexing } from "./indexing.ts";
import { CREATE, SEARCH } from "./steps.ts";

const DOCUMENTS = "HSET a n 1, HSET b n 2, HSET c n 3";
const NO_INDEX = expect.stringMatching("no such index");

scenario("searches keep their place in a pipeline and in a transaction", async (sim) => {
  const { proxy } = await startBoth(sim);
  const [client, neighbour] = [await proxy.connect(2), await proxy.connect(1)];
  expect(await run(client, `${CREATE}, HSET a n 1, ${SEARCH}, DEL a, ${SEARCH}`)).toEqual([
    "OK",
    1,
    [1, "a"],
    1,
    [0],
  ]);
  expect((await run(client, `MULTI, HSET b n 1, ${SEARCH}, EXEC`)).at(-1)).toEqual([1, [1, "b"]]);
  expect(await run(neighbour, `${SEARCH}, SELECT 0, FT._LIST`)).toEqual([NO_INDEX, "OK", []]);
  expect(await run(client, "FT.DROPINDEX i DD, DBSIZE")).toEqual(["OK", 0]);
});

for (const change of ["move", "failover"]) {
  const start = async (sim: Parameters<typeof startBoth>[0]) => {
    const { cluster, proxy, owner, replica, other } = await startBoth(sim, {}, 1);
    const changeOwner = async (): Promise<void> => {
      if (change === "move") await migrateSlot(sim, owner, other, SLOT);
      else await replica.must("CLUSTER", "FAILOVER").then(() => untilPromoted(sim, replica));
      await cluster.untilHealthy();
    };
    return { client: await proxy.connect(2), owner, changeOwner };
  };

  scenario(`a cursor continues after a ${change}`, async (sim) => {
    const { client, changeOwner } = await start(sim);
    const replies = await run(
      client,
      `${CREATE}, ${DOCUMENTS}, FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 2`,
    );
    const [, id] = replies.at(-1) as Plain[];
    await changeOwner();
    expect(await run(client, `SELECT 1, ${CREATE}, FT.CURSOR READ i ${id}`)).toContainEqual(
      expect.stringMatching("Cursor not found"),
    );
    expect(await run(client, `SELECT 2, FT.CURSOR READ i ${id}`)).toEqual(["OK", [[1, ["n", "3"]], 0]]);
  });

  scenario(`a search that waits for its index continues after a ${change}`, async (sim) => {
    const { client, owner, changeOwner } = await start(sim);
    await client.mustAll(Array.from({ length: 6000 }, (_, n) => ["HSET", n, "n", n]));
    slowDownIndexing(sim, owner);
    await client.must(...CREATE.split(" "));
    owner.node!.layers.search.maintenance.get("i", 2)!.reset();
    const found = client.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0);
    await sim.until("the search waits", async () =>
      String(await owner.call("INFO", "clients")).includes("blocked_clients:1"),
    );
    await changeOwner();
    expect(await found).toEqual([6000]);
  });
}

scenario("a query reaches an index of database 0 without delaying other clients", async (sim) => {
  const { proxy, other } = await startBoth(sim);
  await run(await proxy.connect(), `${CREATE}, ${DOCUMENTS}`);
  const client = await proxy.connect(2);
  expect(await run(client, "FT.SEARCH i * LIMIT 0 0, FT.DROPINDEX i")).toEqual([[3], "-Unknown Index name"]);
  expect(await run(client, "FT.ALTER i SCHEMA ADD t TAG, FT.SEARCH i @t:{a}")).toEqual(["OK", [0]]);
  other.process!.isPaused = true;
  void client.call(...SEARCH.split(" ")).catch(() => {});
  const startMs = sim.nowMs;
  await (await proxy.connect(2)).must("SET", "a", 1);
  expect(sim.nowMs - startMs).toBeLessThan(200);
});

scenario("a user of the proxy without database 0 does not reach its indexes", async (sim) => {
  const users = { default: "on nopass ~* &* +@all", shop: "on nopass ~* &* db=2 +@all" };
  const { proxy } = await startBoth(sim, { users });
  await run(await proxy.connect(), `${CREATE}, ${DOCUMENTS}`);
  const client = await proxy.connect(2);
  expect(await run(client, `FT.SEARCH i * LIMIT 0 0, AUTH shop any, ${SEARCH}, FT.AGGREGATE i *`)).toEqual([
    [3],
    "OK",
    NO_INDEX,
    NO_INDEX,
  ]);
  expect(await run(client, `${CREATE}, ${SEARCH}`)).toEqual(["OK", [0]]);
});

scenario("the proxy allows a profile only with the permission for the wrapped command", async (sim) => {
  const users = { default: "on nopass ~* &* +@all -ft.aggregate" };
  const { proxy } = await startBoth(sim, { users });
  const client = await proxy.connect(2);
  await run(client, `${CREATE}, ${DOCUMENTS}`);
  expect(await run(client, "FT.PROFILE i SEARCH QUERY * LIMIT 0 0, FT.PROFILE i AGGREGATE QUERY *")).toEqual([
    [[3], expect.arrayContaining(["Shards"])],
    expect.stringMatching("NOPERM"),
  ]);
});
