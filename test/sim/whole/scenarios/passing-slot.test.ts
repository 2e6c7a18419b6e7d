// A slot arrives in a shard and leaves it again at once. A replica that has applied only the import has stale keys.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { addReplica, cut, migrateSlot, scenario, startCluster, untilPromoted } from "../steps.ts";
import { ASYNC } from "./support/testbed.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);

async function setUp(sim: Simulation) {
  const cluster = await startCluster(sim, { directives: ASYNC });
  const [first, master, last] = cluster.servers as [Server, Server, Server];
  const replica = await addReplica(cluster, master);
  const isLinked = (from: Server, to: Server) => from.node!.cluster!.state.nodes.get(to.id)?.linkUp === true;
  await sim.until("the bus links are up", () => isLinked(master, replica) && isLinked(replica, master));
  await first.must("SET", KEY, 1);
  const stream = [...sim.network.sockets].find(
    ({ process, localPort, peer }) =>
      process === master.process && localPort === PORT && peer.process === replica.process,
  )!;
  const keysOnReplica = () => replica.call("CLUSTER", "COUNTKEYSINSLOT", SLOT);
  const untilArrived = () =>
    sim.until("the key has arrived", async () => (await keysOnReplica()) === 1, 5000, 1);
  const failOver = async () => {
    master.losePower();
    await untilPromoted(sim, replica);
    await sim.sleep(100);
  };
  return { cluster, first, master, last, replica, stream, keysOnReplica, untilArrived, failOver };
}

scenario(
  "a promoted replica deletes the keys if only the master's heartbeats show that the slot left",
  async (sim) => {
    const { cluster, first, master, last, replica, stream, keysOnReplica, untilArrived, failOver } =
      await setUp(sim);
    const heal = cut(sim, [replica], [master]);
    await migrateSlot(sim, first, master, SLOT);
    await untilArrived();
    stream.silence();
    await migrateSlot(sim, master, last, SLOT);
    heal();
    await sim.sleep(20);
    await failOver();
    expect(await keysOnReplica()).toBe(0);
    expect(await cluster.retry(last, "GET", KEY)).toBe("1");
  },
);

scenario("a promoted replica deletes the keys if it lost its master right after the import", async (sim) => {
  const { cluster, first, master, last, replica, keysOnReplica, untilArrived, failOver } = await setUp(sim);
  await migrateSlot(sim, first, master, SLOT);
  await untilArrived();
  await sim.sleep(5);
  cut(sim, [master], [replica]);
  await migrateSlot(sim, master, last, SLOT);
  await failOver();
  expect(await keysOnReplica()).toBe(0);
  expect(await cluster.retry(last, "GET", KEY)).toBe("1");
});

scenario("a promoted replica warns of the keys if it does not know that the slot left", async (sim) => {
  const { first, master, last, replica, stream, keysOnReplica, untilArrived, failOver } = await setUp(sim);
  cut(sim, [replica], [master]);
  await migrateSlot(sim, first, master, SLOT);
  await untilArrived();
  stream.silence();
  cut(sim, [master], [replica]);
  await migrateSlot(sim, master, last, SLOT);
  await failOver();
  expect(await keysOnReplica()).toBe(1);
  expect(sim.lines.join("\n")).toContain(`keeps imported keys in slots that it does not own: ${SLOT}.`);
});

scenario("a promoted replica keeps a key that returns by MIGRATE", async (sim) => {
  const { first, master, last, keysOnReplica, untilArrived, failOver } = await setUp(sim);
  await migrateSlot(sim, first, master, SLOT);
  await migrateSlot(sim, master, last, SLOT);
  await master.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", last.id);
  await last.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", master.id);
  await last.must("MIGRATE", master.host, PORT, KEY, 0, 1000);
  await sim.sleep(sim.random.between(5, 300));
  await untilArrived();
  await failOver();
  expect(await keysOnReplica()).toBe(1);
});
