// A master that restarts before it is replaced compares its files with the right nodes, and does not overrate them.
import { expect } from "bun:test";
import { SetWriter } from "./support/set-writer.ts";
import {
  bedScenario,
  DURABLE,
  keyIn,
  type Layout,
  NODE_TIMEOUT_MS,
  type Testbed,
} from "./support/testbed.ts";

/** The bound of docs/contributors/simulator.md. */
const PROGRESS_MS = 4 * NODE_TIMEOUT_MS + 10_000;

const layoutWith = (replicas: number[], directives: Layout["directives"]): Layout => ({
  replicas,
  directives: { "repl-diskless-sync-delay": 0, ...directives },
});

/** Crashes m0, whose snapshot lacks the last writes and has many keys that are about to expire. */
async function crashAfterSnapshot(bed: Testbed): Promise<SetWriter> {
  const writer = await SetWriter.start(bed, 0, 300);
  const master = bed.server("m0").connect();
  await Promise.all(Array.from({ length: 500 }, (_, i) => master.must("SET", `{b}${i}`, "v", "PX", 200)));
  await master.must("SAVE");
  await writer.untilAcked(100);
  await writer.untilAcked(100);
  writer.stop();
  bed.kill("m0");
  return writer;
}

bedScenario(
  "keys that expire during a recovery do not make the demoted master look newer",
  layoutWith([2, 0, 0], {}),
  async (bed) => {
    const writer = await crashAfterSnapshot(bed);
    await bed.sim.sleep(300);
    bed.restart("m0");
    await bed.until(() => !bed.isMaster("m0"), PROGRESS_MS);
    const winner = bed.masterOf("m0")!;
    bed.kill(winner);
    await bed.sim.sleep(100);
    bed.restart(winner);
    await bed.sim.sleep(PROGRESS_MS);
    await writer.verify(bed.ownerOf(0)!);
  },
);

bedScenario(
  "keys that expire during a recovery do not make the next snapshot look newer",
  layoutWith([2, 0, 0], {}),
  async (bed) => {
    const writer = await crashAfterSnapshot(bed);
    for (const name of ["r0a", "r0b"]) bed.pause(name);
    await bed.sim.sleep(300);
    bed.restart("m0");
    await bed.sim.sleep(20);
    await bed.must("m0", "SAVE");
    expect(bed.state("m0").status.kind).toBe("recovering");
    bed.kill("m0");
    bed.restart("m0");
    for (const name of ["r0a", "r0b"]) bed.resume(name);
    await bed.sim.sleep(PROGRESS_MS);
    await writer.verify(bed.ownerOf(0)!);
  },
);

bedScenario(
  "a restarted master does not wait for the lost replica of a forgotten master",
  layoutWith([2, 2, 0], DURABLE),
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 300);
    bed.kill("r1b");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    await bed.must("r1a", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r1a"), NODE_TIMEOUT_MS);
    bed.kill("m1");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    for (const name of bed.running) await bed.must(name, `CLUSTER FORGET ${bed.server("m1").id}`);
    bed.stallReplication("r0a"); // the master gets ahead
    await bed.sim.sleep(150);
    bed.kill("m0", "r0b");
    bed.restart("m0");
    await writer.untilAcked(PROGRESS_MS);
  },
);

for (const [predecessor, sibling] of [
  ["m0", "r0b"],
  ["r0b", "m0"],
] as const)
  bedScenario(
    `a master that crashes just after it has replaced ${predecessor} does not empty its sibling`,
    { replicas: [2, 0, 0] },
    async (bed) => {
      await bed.fill("m0", 0, 10);
      if (predecessor !== "m0") await bed.must(predecessor, "CLUSTER FAILOVER");
      await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
      bed.pause(sibling);
      await bed.must("r0a", "CLUSTER FAILOVER");
      await bed.until(() => bed.isMaster("r0a"), NODE_TIMEOUT_MS);
      bed.kill(predecessor, "r0a");
      for (const socket of bed.sim.network.sockets)
        if (socket.process === bed.server(sibling).process) socket.reset();
      bed.restart("r0a");
      bed.resume(sibling);
      await bed.sim.sleep(PROGRESS_MS);
      expect(bed.keyCount(bed.ownerOf(0)!, 0)).toBe(10);
    },
  );

bedScenario(
  "a replica does not count for cluster-write-acks while its master knows it as part of another shard",
  { ...layoutWith([0, 0, 0], { "cluster-write-acks": 1 }), spares: 2 },
  async (bed) => {
    await bed.must("s1", "CLUSTER REPLICATE $s0");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    bed.delayBus("s1", "m0", 900);
    await bed.must("s1", "CLUSTER REPLICATE $m0");
    await bed.untilSynced("s1", 500);
    await bed.sim.sleep(200);
    expect(String(await bed.call("m0", `SET ${keyIn(0, 0)} 1`))).toContain("NOREPLICAS");
    await bed.sim.sleep(NODE_TIMEOUT_MS);
    expect(await bed.call("m0", `SET ${keyIn(0, 0)} 1`)).toBe("OK");
  },
);

for (const isPlanned of [true, false])
  bedScenario(
    `a master that crashes just after ${isPlanned ? "a planned" : "an automatic"} failover does not empty its predecessor`,
    { replicas: [1, 0, 0] },
    async (bed) => {
      await bed.fill("m0", 0, 10);
      await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
      if (isPlanned) await bed.must("r0a", "CLUSTER FAILOVER");
      else bed.pause("m0");
      await bed.until(() => bed.isMaster("r0a"), 4 * NODE_TIMEOUT_MS);
      if (!isPlanned) bed.resume("m0");
      bed.kill("r0a");
      bed.restart("r0a");
      await bed.sim.sleep(PROGRESS_MS);
      expect(bed.keyCount(bed.ownerOf(0)!, 0)).toBe(10);
    },
  );

bedScenario(
  "a predecessor with a higher offset of its own does not replace a restarted master",
  { replicas: [1, 0, 0], directives: { ...DURABLE, "repl-diskless-sync-delay": 5 } },
  async (bed) => {
    await bed.fill("m0", 0, 10);
    await bed.untilSynced("r0a", PROGRESS_MS);
    bed.stallReplication("r0a");
    void bed.server("m0").connect().call("SET", "{b}lag", "x".repeat(2000)); // waits for r0a
    await bed.sim.sleep(10);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.sim.sleep(200);
    await bed.must("r0a", "CLUSTER FAILOVER FORCE");
    await bed.until(() => bed.isMaster("r0a"), 4 * NODE_TIMEOUT_MS);
    await bed.sim.sleep(500);
    await bed.must("r0a", "SET {b}new 1");
    bed.kill("r0a");
    bed.restart("r0a");
    await bed.sim.sleep(PROGRESS_MS);
    expect(await bed.call(bed.ownerOf(0)!, "GET {b}new")).toBe("1");
  },
);

bedScenario(
  "a restarted master does not wait for a paused replica, or yield to one that has never synced",
  { ...layoutWith([2, 0, 0], DURABLE), spares: 1 },
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 300);
    writer.stop();
    await bed.sim.sleep(500);
    bed.pause("r0a");
    bed.kill("m0");
    await bed.must("s0", `CLUSTER REPLICATE ${bed.server("m0").id}`);
    bed.restart("m0");
    await bed.sim.sleep(PROGRESS_MS);
    await SetWriter.start(bed, 1, 0);
    await writer.verify(bed.masterOf("s0")!);
  },
);
