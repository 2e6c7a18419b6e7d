// Tests that the proxy's commands for all keys miss and repeat nothing when a key-by-key migration stalls or is cancelled.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { type Connection, PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { scenario, whilePaused } from "../steps.ts";
import { startBoth } from "./support/proxied.ts";

/** The first shard owns this slot. */
const SLOT = slotOf("b");
const NAMES = ["{b}1", "{b}2", "{b}3"];

async function startFilled(sim: Simulation, { isTargetNew = false } = {}) {
  const { cluster, proxy, other: source, owner } = await startBoth(sim, { fan_out: true });
  const target = isTargetNew ? await cluster.joinServer() : owner;
  const client = await proxy.connect();
  await client.must("MSET", ...NAMES.flatMap((name) => [name, 1]));
  await scanFrom(client, "0");
  await sim.sleep(3000); // a young proxy lists all slots
  const send = (from: Server, to: Server) =>
    from.must("MIGRATE", to.host, PORT, "", 0, 1000, "KEYS", ...NAMES);
  const moveAway = async (): Promise<void> => {
    await target.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id);
    await source.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id);
    await send(source, target);
  };
  const cancel = () => source.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
  const moveBack = async (): Promise<void> => {
    await send(target, source);
    await target.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
  };
  return { proxy, client, source, target, moveAway, cancel, moveBack };
}

/** Continues an iteration to its end, and returns the keys in order, each once. */
async function scanFrom(client: Connection, cursor: string): Promise<string[]> {
  const found = new Set<string>();
  do {
    const [next, keys] = (await client.must("SCAN", cursor, "COUNT", 100)) as [string, string[]];
    for (const key of keys) found.add(key);
    cursor = next;
  } while (cursor !== "0");
  return [...found].toSorted();
}

scenario("SCAN finds the keys that were away while it scanned their owner", async (sim) => {
  const { client, moveAway, cancel, moveBack } = await startFilled(sim);
  await moveAway();
  const [cursor, keys] = (await client.must("SCAN", 0, "COUNT", 100)) as [string, string[]];
  expect(keys).toEqual([]);
  await cancel();
  await moveBack();
  expect(await scanFrom(client, cursor)).toEqual(NAMES);
});

scenario("SCAN finds the keys that a cancelled migration has left on the target", async (sim) => {
  const { client, moveAway, cancel, moveBack } = await startFilled(sim);
  const next = async (cursor: string) => ((await client.must("SCAN", cursor, "COUNT", 100)) as [string])[0];
  await moveAway();
  const afterSource = await next("0");
  await cancel();
  await moveBack();
  const afterTarget = await next(afterSource);
  await moveAway();
  await cancel();
  expect(await scanFrom(client, afterTarget)).toEqual(NAMES);
});

for (const request of [["DBSIZE"], ["KEYS", "*"]])
  scenario(`${request[0]} counts the keys that return to their owner meanwhile`, async (sim) => {
    const { proxy, client, source, target, moveAway, cancel, moveBack } = await startFilled(sim);
    await moveAway();
    await cancel();
    const callsOf = ({ node }: Server): number => {
      const { stats, table } = node!.layers.base;
      return stats.calls[table.named(request[0]!)!.id]!;
    };
    sim.network.route(proxy.host, target.host).extraDelayMs = 100;
    const reply = client.must(...request);
    await sim.until("the source has answered", () => callsOf(source) > 0, 5000, 1);
    await moveBack();
    expect(callsOf(target)).toBe(0);
    const answer = await reply;
    expect(Array.isArray(answer) ? answer.length : answer).toBe(NAMES.length);
  });

scenario(
  "the keys that a cancelled migration has left on a master without slots are listed and flushed",
  async (sim) => {
    const { client, target, moveAway, cancel } = await startFilled(sim, { isTargetNew: true });
    await moveAway();
    await cancel();
    expect(await client.must("DBSIZE")).toBe(NAMES.length);
    expect(await scanFrom(client, "0")).toEqual(NAMES);
    await client.must("FLUSHALL");
    expect(await target.must("DBSIZE")).toBe(0);
  },
);

scenario("a master without slots that is silent or has crashed does not prevent DBSIZE", async (sim) => {
  const { client, target } = await startFilled(sim, { isTargetNew: true });
  expect(await whilePaused(target, () => client.must("DBSIZE"))).toBe(NAMES.length);
  target.kill();
  expect(await client.must("DBSIZE")).toBe(NAMES.length);
});

scenario("DBSIZE does not repeat the keys of a MIGRATE that waits for the target's reply", async (sim) => {
  const { client, source, target, moveAway } = await startFilled(sim);
  sim.network.route(target.host, source.host).extraDelayMs = 300;
  const moved = moveAway();
  await sim.until(
    "the keys have arrived",
    async () => (await target.must("DBSIZE")) === NAMES.length,
    5000,
    1,
  );
  expect(await source.connect().must("DBSIZE")).toBe(NAMES.length);
  expect(await client.must("DBSIZE")).toBe(NAMES.length);
  await moved;
});

scenario("KEYS names the slot whose keys stay on two masters, and a flush removes them", async (sim) => {
  const { client, source, target } = await startFilled(sim);
  await target.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", source.id);
  await source.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id);
  await source.must("MIGRATE", target.host, PORT, NAMES[0]!, 0, 1000, "COPY");
  await expect(client.must("KEYS", "*")).rejects.toThrow(`Two masters have the same key of slot ${SLOT}`);
  await client.must("FLUSHALL");
  expect(await client.must("KEYS", "*")).toEqual([]);
});
