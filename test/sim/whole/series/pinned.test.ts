// Time series on a pinned database through the proxy.
import { expect } from "bun:test";
import { run } from "../scenarios/support/pinned.ts";
import { SLOT, startBoth } from "../scenarios/support/proxied.ts";
import { migrateSlot, scenario, untilInfo, untilPromoted } from "../steps.ts";

const QUERYINDEX = "TS.QUERYINDEX kind=load";
const SELECTIONS = `TS.MRANGE - + FILTER kind=load, TS.MGET FILTER kind=load, ${QUERYINDEX}, TS.QUERYLABELS VALUES database`;

scenario("a selection on a pinned database sees only that database, and asks no other shard", async (sim) => {
  const { cluster, proxy, owner } = await startBoth(sim);
  for (const database of [0, 1, 2])
    await run(
      await proxy.connect(database),
      `TS.ADD in:${database} 10 1 LABELS kind load database ${database}`,
    );
  expect(await run(await proxy.connect(), QUERYINDEX)).toEqual([["in:0"]]);

  const client = await proxy.connect(2);
  for (const server of cluster.servers) server.process!.isPaused = server !== owner;
  const replies = [[["in:2", [], [[10, "1"]]]], [["in:2", [], [10, "1"]]], ["in:2"], ["2"]];
  expect(await run(client, SELECTIONS)).toEqual(replies);
  expect((await run(client, `MULTI, ${SELECTIONS}, EXEC`)).at(-1)).toEqual(replies);
});

for (const change of ["move", "planned failover"])
  scenario(`a blocked TS.READ misses no sample after a ${change}`, async (sim) => {
    const { proxy, owner, replica, other } = await startBoth(sim, {}, 1);
    const [first, second] = [await proxy.connect(2), await proxy.connect(2)];
    await first.must("TS.ADD", "old", 10, 1);
    await first.must("WAIT", 1, 0);
    const reads = [run(first, "TS.READ old $ BLOCK 0 1"), run(second, "TS.READ new $ BLOCK 0 1")];
    await untilInfo(sim, owner, "clients", "blocked_clients", "2");

    // The samples reach the next owner before the repeated requests do.
    const next = change === "move" ? other : replica;
    const heal = proxy.cutOff([next]);
    if (change === "move") await migrateSlot(sim, owner, next, SLOT);
    else await next.must("CLUSTER", "FAILOVER").then(() => untilPromoted(sim, next));
    expect(await run(next.connect(), "SELECT 2, TS.ADD old 11 2, TS.ADD new 0 3")).toEqual(["OK", 11, 0]);
    heal();
    expect(await Promise.all(reads)).toEqual([[[[11, "2"]]], [[[0, "3"]]]]);
  });
