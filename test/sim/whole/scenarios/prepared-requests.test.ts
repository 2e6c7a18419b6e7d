// Failovers, crashes, migrations and other events between the steps of a prepared request.
import { expect } from "bun:test";
import { tagsFor } from "../../../support/load/slots.ts";
import type { Argument, Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { isError } from "../connection.ts";
import type { Server } from "../server.ts";
import {
  connect,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startLongScript,
  GATE,
  untilCaughtUp,
  untilPromoted,
} from "../steps.ts";

const COUNT = 200;
/** Duration of an event-loop iteration, so that a preparation lasts several hundred milliseconds. */
const LAG_MS = 10;
/** A key in slot 0. */
const STREAM = `{${tagsFor([0])[0]!}}`;
const DIRECTIVES = { appendonly: "yes", appendfsync: "always", "stream-node-max-entries": 4 };

/** Each request, with the slot's keys, the stream's entries and its pending IDs afterwards. */
const REQUESTS: readonly (readonly [name: string, request: readonly Argument[], after: readonly Plain[]])[] =
  [
    ["FLUSHSLOT", ["CLUSTER", "FLUSHSLOT", 0], [0, 0, 0]],
    ["XTRIM DELREF", ["XTRIM", STREAM, "MAXLEN", 1, "DELREF"], [COUNT + 1, 1, 1]],
  ];
const BEFORE = [COUNT + 1, COUNT, COUNT];

async function fill(server: Server): Promise<void> {
  const ids = Array.from({ length: COUNT }, (_, i) => i + 1);
  await server.connect().mustAll([
    ...ids.flatMap((id) => [
      ["SET", STREAM + id, id],
      ["XADD", STREAM, id, "f", "v"],
    ]),
    ["XGROUP", "CREATE", STREAM, "g", 0],
    ["XREADGROUP", "GROUP", "g", "c", "STREAMS", STREAM, ">"],
  ]);
}

async function stateOf(server: Server): Promise<Plain[]> {
  const reads = [
    ["CLUSTER", "COUNTKEYSINSLOT", 0],
    ["XLEN", STREAM],
    ["XPENDING", STREAM, "g"],
  ];
  const [, keys, entries, pending] = await server.connect().pipeline([["READONLY"], ...reads]);
  return [keys!, entries!, Array.isArray(pending) ? pending[0] : 0];
}

/** Sends the request, and returns while it is being prepared. */
async function begin(
  sim: Simulation,
  server: Server,
  request: readonly Argument[],
): Promise<{ reply: Promise<Plain>; close(): void }> {
  const connection = await connect(server);
  server.process!.lagMs = LAG_MS;
  const reply = connection.call(...request);
  await sim.sleep(5 * LAG_MS);
  expect(await stateOf(server)).toEqual(BEFORE);
  return { reply, close: () => connection.close() };
}

for (const [name, request, after] of REQUESTS) {
  scenario(`${name} has no effect after a crash, and runs although its client closes`, async (sim) => {
    const cluster = await startCluster(sim, { masters: 1, replicas: 0, directives: DIRECTIVES });
    const [master] = cluster.servers as [Server];
    await fill(master);
    await begin(sim, master, request);
    await killAndRestart(sim, master);
    await cluster.untilHealthy();
    (await begin(sim, master, request)).close();
    await sim.until("the request has run", async () => String(await stateOf(master)) === String(after));
    await killAndRestart(sim, master);
    await cluster.untilHealthy();
    expect(await stateOf(master)).toEqual([...after]);
  });

  scenario(`${name} is rejected after a failover, and reaches the replica on the new master`, async (sim) => {
    const cluster = await startCluster(sim, { masters: 1, replicas: 1, directives: DIRECTIVES });
    const [old, promoted] = cluster.servers as [Server, Server];
    await fill(old);
    const { reply } = await begin(sim, old, request);
    await promoted.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, promoted);
    expect(await reply).toMatch(/^-(MOVED|READONLY)/);
    await cluster.untilHealthy();
    expect(await stateOf(old)).toEqual(BEFORE);
    await promoted.must(...request);
    await untilCaughtUp(sim, old, promoted);
    expect([await stateOf(promoted), await stateOf(old)]).toEqual([[...after], [...after]]);
  });

  scenario(`${name} takes effect wholly or not at all during a migration of its slot`, async (sim) => {
    const cluster = await startCluster(sim, { masters: 2, replicas: 0, directives: DIRECTIVES });
    const [source, target] = cluster.servers as [Server, Server];
    await fill(source);
    const { reply } = await begin(sim, source, request);
    await sim.sleep(sim.random.below(50 * LAG_MS));
    await migrateSlot(sim, source, target, 0);
    const [outcome, state] = [await reply, await stateOf(target)];
    // FLUSHSLOT also succeeds on a node that has lost the slot.
    if (name === "FLUSHSLOT") expect([BEFORE, after]).toContainEqual(state);
    else expect(state).toEqual(isError(outcome) ? BEFORE : [...after]);
  });

  scenario(`${name} waits for a long script that starts between its steps`, async (sim) => {
    const cluster = await startCluster(sim, { masters: 1, replicas: 0, directives: DIRECTIVES });
    const [master] = cluster.servers as [Server];
    await fill(master);
    const { reply } = await begin(sim, master, request);
    const script = await startLongScript(sim, master, GATE);
    await sim.sleep(200 * LAG_MS);
    await script.finish();
    expect(isError(await reply)).toBe(false);
    expect(await stateOf(master)).toEqual([...after]);
  });
}
