// A top-k sketch decays at random, and a read compresses a t-digest. Neither may make a replica or a restart differ.
import "../../support/debug-engine.ts";
import { expect } from "bun:test";
import { slotOf } from "../../support/load/slots.ts";
import {
  attachReplica,
  connect,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
} from "../whole/steps.ts";

const valuesOf = (round: number): number[] => Array.from({ length: 25 }, (_, i) => (i * i + round * 7) % 13);
const QUANTILES = ["TDIGEST.QUANTILE", "digest", 0.2, 0.5, 0.7] as const;
const READ_SCRIPT = "return redis.call('TDIGEST.QUANTILE', KEYS[1], 0.2, 0.5, 0.7)";

scenario("a replica and a restart keep the master's sketches, wherever clients read", async (sim) => {
  const master = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  const replica = await startStandalone(sim, 2);
  await master.must("TDIGEST.CREATE", "digest", "COMPRESSION", 10);
  await master.must("TOPK.RESERVE", "top", 3, 2, 2, 0.9);
  for (let round = 0; round < 12; round++) {
    await master.must("TDIGEST.ADD", "digest", ...valuesOf(round));
    await master.must("TOPK.ADD", "top", ...valuesOf(round));
    if (round === 0) await attachReplica(sim, replica, master);
    if (round === 4) await master.must("BGREWRITEAOF");
    await untilCaughtUp(sim, replica, master);
    const answer = await replica.must(...QUANTILES);
    if (round % 4 === 1) expect(await master.must(...QUANTILES)).toEqual(answer);
    if (round % 4 === 2) expect(await master.must("EVAL_RO", READ_SCRIPT, 1, "digest")).toEqual(answer);
    if (round % 4 === 3) await master.must("TDIGEST.MERGE", "sum", 1, "digest");
    await untilCaughtUp(sim, replica, master);
    expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.must("DEBUG", "DIGEST"));
  }
  const digest = await master.must("DEBUG", "DIGEST");
  await killAndRestart(sim, master);
  expect(await master.must("DEBUG", "DIGEST")).toBe(digest);
});

scenario("a read is not logged, and aborts no transaction", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  const watcher = await connect(server);
  await server.must("TDIGEST.CREATE", "digest");
  await server.must("TDIGEST.ADD", "digest", ...valuesOf(0));
  await server.must("PFADD", "visitors", "a", "b");
  await watcher.must("WATCH", "digest", "visitors");
  const state = async (): Promise<unknown[]> => [
    await server.must("DEBUG", "DIGEST"),
    String(server.volume.read("appendonlydir/appendonly.aof.1.incr.aof")),
  ];
  const before = await state();
  for (const estimate of ["QUANTILE", "CDF", "RANK", "REVRANK", "BYRANK", "BYREVRANK", "TRIMMED_MEAN"])
    await server.must(`TDIGEST.${estimate}`, "digest", 0, 1);
  await server.must("EVAL", READ_SCRIPT, 1, "digest");
  expect(await server.must("PFCOUNT", "visitors")).toBe(2);
  expect(await state()).toEqual(before);
  await watcher.must("MULTI");
  expect(await watcher.must("EXEC")).toEqual([]);
});

scenario("estimates during an atomic migration equal those of a single server", async (sim) => {
  const { servers } = await startCluster(sim, { masters: 2 });
  const reference = await startStandalone(sim, 9);
  const [target, owner] = slotOf("digest") < 8192 ? servers.toReversed() : servers;
  const send = async (...request: [string, ...(string | number)[]]): Promise<void> => {
    const reply = await owner!.call(...request);
    const answer = String(reply).startsWith("-MOVED") ? await target!.must(...request) : reply;
    expect(answer).toEqual(await reference.must(...request));
  };
  await send("TDIGEST.CREATE", "digest", "COMPRESSION", 10);
  const progress = { isDone: false, rounds: 0 };
  const migration = migrateSlot(sim, owner!, target!, slotOf("digest")).then(() => (progress.isDone = true));
  while (!progress.isDone) {
    await send("TDIGEST.ADD", "digest", ...valuesOf(progress.rounds++));
    await send(...QUANTILES);
  }
  await migration;
  expect(progress.rounds).toBeGreaterThan(1);
  expect(await target!.must("TDIGEST.INFO", "digest")).toEqual(
    await reference.must("TDIGEST.INFO", "digest"),
  );
});
