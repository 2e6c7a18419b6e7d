// The nodes of a shard compare the positions in their files after a restart. A node with older data never replaces one
// with newer data. If every node of the in-sync list has restarted, the shard waits for all of them.
import { describe, expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { rootOf } from "../../io/simulation.ts";
import { SetWriter } from "./support/set-writer.ts";
import { bedScenario, DURABLE, type Layout, NODE_TIMEOUT_MS, type Testbed } from "./support/testbed.ts";
import { withoutChecksums } from "../../../support/persistence/aof-text.ts";

/** The bound of docs/contributors/simulator.md. */
const PROGRESS_MS = 4 * NODE_TIMEOUT_MS + 10_000;
/** The longest pause that a silent replica may cause. */
const SILENCE_PAUSE_MS = 1500;

const layoutWith = (files: Layout["directives"]): Layout => ({
  replicas: [2, 0, 0],
  directives: { "repl-diskless-sync-delay": 0, ...files },
});

const ALWAYS = layoutWith(DURABLE);

/** Leaves r0b paused and without the latest writes, and r0a as the only in-sync replica. */
async function outdateReplica(bed: Testbed): Promise<SetWriter> {
  const writer = await SetWriter.start(bed, 0, 500);
  bed.pause("r0b");
  await bed.until(() => !bed.inSyncList("r0a").includes("r0b"), NODE_TIMEOUT_MS);
  for (const socket of bed.sim.network.sockets)
    if (socket.process === bed.server("r0b").process) socket.reset();
  await writer.untilAcked(1000);
  expect(bed.inSyncList("m0")).toEqual(["m0", "r0a"]);
  return writer;
}

/** Expects that the shard accepts no write, and that `observer` names the nodes that must return. */
async function expectWait(bed: Testbed, writer: SetWriter, observer: string, missing: string[]) {
  expect(await writer.isAckedWithin(PROGRESS_MS)).toBe(false);
  expect(await bed.waitingFor(observer)).toEqual(missing);
}

function removeAof(bed: Testbed, name: string): void {
  bed.sim.disk.rmSync(`${rootOf(bed.server(name).host)}/appendonlydir`, { recursive: true });
}

/** Removes the first shard's slots from the nodes.conf of a stopped replica. */
function forgetSlotsOfMaster(bed: Testbed, name: string): void {
  const { volume } = bed.server(name);
  const path = volume.list().find((each) => each.endsWith("nodes.conf"))!;
  const saved = volume.read(path)!.toString();
  expect(saved).toContain(" 0-5460\n");
  volume.write(path, Buffer.from(saved.replace(" 0-5460\n", "\n")));
}

bedScenario("a replica that lacks its master's slots does not follow a predecessor", ALWAYS, async (bed) => {
  const writer = await SetWriter.start(bed, 0, 1500);
  bed.kill("m0");
  await bed.until(() => bed.isMaster("r0a") || bed.isMaster("r0b"), PROGRESS_MS);
  const winner = await writer.untilAcked(PROGRESS_MS);
  const replica = winner === "r0a" ? "r0b" : "r0a";
  bed.kill(winner, replica);
  forgetSlotsOfMaster(bed, replica);
  bed.restart(replica);
  await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
  bed.restart("m0");
  await bed.sim.sleep(NODE_TIMEOUT_MS);
  expect(bed.masterOf(replica)).toBe(winner);
});

describe("an outdated replica does not replace two restarted nodes", () => {
  const files = { "appendfsync always": DURABLE, "appendfsync everysec": { appendonly: "yes" } };
  for (const [name, directives] of Object.entries(files))
    bedScenario(`with ${name}`, layoutWith(directives), async (bed) => {
      const writer = await outdateReplica(bed);
      bed.kill("m0", "r0a");
      bed.restart("m0", "r0a");
      bed.resume("r0b");
      await writer.untilAcked(PROGRESS_MS);
    });

  bedScenario("with a snapshot that is newer", layoutWith({}), async (bed) => {
    const writer = await outdateReplica(bed);
    writer.stop();
    await bed.sim.sleep(200);
    await bed.must("m0", "SAVE");
    bed.kill("m0", "r0a");
    bed.restart("m0", "r0a");
    bed.resume("r0b");
    await bed.cluster.untilHealthy();
    await writer.verify(bed.ownerOf(0)!);
  });
});

bedScenario(
  "the node with the newest snapshot continues when a whole shard restarts",
  layoutWith({}),
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 500);
    await bed.must("m0", "SAVE");
    await writer.untilAcked(1000);
    writer.stop();
    await bed.sim.sleep(200);
    await bed.must("r0b", "SAVE");
    bed.kill("m0", "r0a", "r0b");
    bed.restart("m0", "r0a", "r0b");
    await bed.cluster.untilHealthy();
    await writer.verify("r0b");
  },
);

bedScenario(
  "a restarted master does not wait for a lost replica of another shard",
  { replicas: [1, 2, 0] },
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 500);
    bed.kill("r1b");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    // r1b now appears as the replica of a node without slots.
    await bed.must("r1a", "CLUSTER FAILOVER");
    await bed.sim.sleep(NODE_TIMEOUT_MS);
    expect(bed.isMaster("r1a")).toBe(true);
    bed.kill("m0", "r0a");
    bed.restart("m0", "r0a");
    expect(await writer.isAckedWithin(PROGRESS_MS)).toBe(true);
  },
);

describe("two nodes of three accept writes", () => {
  bedScenario(
    "if the link of the working replica drops just after the other went silent",
    ALWAYS,
    async (bed) => {
      const writer = await SetWriter.start(bed, 0, 500);
      bed.pause("r0b");
      await bed.must("r0a", "CLIENT KILL TYPE master");
      expect(await writer.untilAcked(SILENCE_PAUSE_MS)).toBe("m0");
    },
  );

  bedScenario("if the link of the only in-sync replica drops", ALWAYS, async (bed) => {
    const writer = await outdateReplica(bed);
    await bed.must("r0a", "CLIENT KILL TYPE master");
    expect(await writer.untilAcked(PROGRESS_MS)).toBe("m0");
  });

  bedScenario("after the master has crashed and restarted at once", ALWAYS, async (bed) => {
    const writer = await outdateReplica(bed);
    bed.kill("m0");
    bed.restart("m0");
    await writer.untilAcked(PROGRESS_MS);
  });

  bedScenario("after a planned failover to the only in-sync replica", ALWAYS, async (bed) => {
    const writer = await outdateReplica(bed);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r0a"), PROGRESS_MS);
    expect(await writer.untilAcked(PROGRESS_MS)).toBe("r0a");
  });

  bedScenario("after the only in-sync replica has replaced its master alone", ALWAYS, async (bed) => {
    const writer = await outdateReplica(bed);
    bed.kill("m0");
    await bed.until(() => bed.isMaster("r0a"), 2 * NODE_TIMEOUT_MS);
    bed.restart("m0");
    expect(await writer.untilAcked(3000)).toBe("r0a");
  });

  bedScenario(
    "after a power failure from which the outdated replica does not return",
    ALWAYS,
    async (bed) => {
      const writer = await outdateReplica(bed);
      for (const name of ["m0", "r0a", "r0b"]) bed.server(name).losePower();
      bed.restart("m0", "r0a");
      await writer.untilAcked(PROGRESS_MS);
      bed.restart("r0b");
      await bed.cluster.untilHealthy();
      await writer.untilAcked(PROGRESS_MS);
    },
  );
});

describe("a shard that has lost power waits for its whole in-sync list", () => {
  for (const [late, early] of [
    ["m0", "r0a"],
    ["r0a", "m0"],
  ] as const)
    bedScenario(`if ${late} returns last`, ALWAYS, async (bed) => {
      const writer = await outdateReplica(bed);
      for (const name of ["m0", "r0a", "r0b"]) bed.server(name).losePower();
      bed.restart(early, "r0b");
      await expectWait(bed, writer, early, [late]);
      bed.restart(late);
      await bed.cluster.untilHealthy();
      await writer.untilAcked(PROGRESS_MS);
    });

  bedScenario(
    "and continues although a new replica had not saved its master's slots",
    ALWAYS,
    async (bed) => {
      const writer = await SetWriter.start(bed, 0, 1500);
      bed.pause("r0b");
      await writer.untilAcked(SILENCE_PAUSE_MS);
      for (const name of ["m0", "r0a", "r0b"]) bed.server(name).losePower();
      forgetSlotsOfMaster(bed, "r0b");
      bed.restart("r0a", "r0b");
      await expectWait(bed, writer, "r0a", ["m0"]);
      removeAof(bed, "m0");
      bed.restart("m0");
      expect(await writer.untilAcked(PROGRESS_MS)).toBe("r0a");
    },
  );

  bedScenario("and finds the positions in the replicas' rewritten AOFs", ALWAYS, async (bed) => {
    const writer = await SetWriter.start(bed, 0, 500);
    bed.server("m0").losePower();
    for (const name of ["r0a", "r0b"]) await bed.must(name, "BGREWRITEAOF");
    await bed.until(
      () => ["r0a", "r0b"].every((name) => bed.logged(name, "rewrite finished").length > 0),
      1000,
    );
    for (const name of ["r0a", "r0b"]) bed.server(name).losePower();
    bed.restart("r0a", "r0b");
    expect(await writer.isAckedWithin(PROGRESS_MS)).toBe(false);
    removeAof(bed, "m0");
    bed.restart("m0");
    expect(await writer.untilAcked(PROGRESS_MS)).not.toBe("m0");
  });
});

bedScenario(
  "voters that have lost power do not elect a replica that they have unlisted",
  ALWAYS,
  async (bed) => {
    const writer = await outdateReplica(bed);
    bed.partition("r0a");
    bed.resume("r0b");
    await bed.until(() => bed.inSyncList("m0").join() === "m0,r0b", PROGRESS_MS);
    await writer.untilAcked(1000);
    for (const name of ["m0", "r0b", "m1", "m2"]) bed.server(name).losePower();
    expect(bed.inSyncList("r0a")).toContain("r0a");
    bed.heal();
    bed.restart("m1", "m2");
    await bed.sim.sleep(PROGRESS_MS);
    expect(bed.isMaster("r0a")).toBe(false);
    expect(await bed.waitingFor("r0a")).toContain("m0");
    bed.restart("m0", "r0b");
    await writer.untilAcked(PROGRESS_MS);
  },
);

bedScenario(
  "a replica remembers an unfinished export across an AOF rewrite and a restart",
  { ...ALWAYS, replicas: [2, 1, 0] },
  async (bed) => {
    const recordsOf = (name: string) => bed.server(name).node!.replication.state.exports.controlRecords;
    await SetWriter.start(bed, 0, 500);
    bed.pause("r1a"); // the target waits for its replica
    await bed.must("m0", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 0 NODE $m1");
    await bed.until(() => recordsOf("r0a").length > 0, 1000);
    await bed.must("r0a", "BGREWRITEAOF");
    await bed.until(() => bed.logged("r0a", "rewrite finished").length > 0, 1000);
    bed.kill("m0", "r0a");
    bed.restart("r0a");
    await bed.sim.sleep(100);
    expect(recordsOf("r0a")).toEqual([`slotmesh:leaving ${bed.server("m1").id} 0`]);
  },
);

describe("a restarted replica does not vouch for its files", () => {
  const causes: Record<string, (bed: Testbed) => Promise<unknown>> = {
    "after a period without fsync": (bed) => bed.must("r0a", "CONFIG SET appendfsync no"),
    "after a period without an AOF": (bed) => bed.must("r0a", "CONFIG SET appendonly no"),
    "if its AOF is gone": async () => {},
  };
  for (const [name, cause] of Object.entries(causes))
    bedScenario(name, ALWAYS, async (bed) => {
      const writer = await outdateReplica(bed);
      await cause(bed);
      await writer.untilAcked(1000);
      for (const each of ["m0", "r0a"]) bed.server(each).losePower();
      if (name.endsWith("gone")) removeAof(bed, "r0a");
      bed.restart("r0a");
      bed.resume("r0b");
      await bed.sim.sleep(PROGRESS_MS);
      expect(["r0a", "r0b"].filter((each) => bed.isMaster(each))).toEqual([]);
      bed.restart("m0");
      await writer.untilAcked(PROGRESS_MS);
    });
});

bedScenario("forgetting the only in-sync replica does not let an outdated one win", ALWAYS, async (bed) => {
  const writer = await outdateReplica(bed);
  bed.kill("m0", "r0a");
  bed.resume("r0b");
  for (const name of bed.running) await bed.must(name, "CLUSTER FORGET $r0a");
  await bed.sim.sleep(PROGRESS_MS);
  expect(bed.isMaster("r0b")).toBe(false);
  bed.restart("m0");
  await writer.untilAcked(PROGRESS_MS);
});

bedScenario(
  "an outdated replica does not rely on a setting that was lowered since",
  layoutWith({ ...DURABLE, "cluster-write-acks": 2 }),
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 300);
    bed.kill("r0b");
    for (const name of bed.running)
      await bed.server(name).connect().must("CONFIG", "SET", "cluster-write-acks", 1);
    await writer.untilAcked(PROGRESS_MS);
    bed.kill("m0", "r0a");
    bed.restart("r0b");
    await bed.sim.sleep(PROGRESS_MS);
    expect(bed.isMaster("r0b")).toBe(false);
  },
);

bedScenario(
  "a master whose files are from 0.4.0 does not yield to an outdated replica",
  ALWAYS,
  async (bed) => {
    const writer = await outdateReplica(bed);
    bed.kill("m0", "r0a", "r0b");
    for (const { volume } of ["m0", "r0a"].map((name) => bed.server(name)))
      for (const path of volume.list().filter((each) => each.includes(".incr.")))
        volume.write(
          path,
          Buffer.from(
            withoutChecksums(volume.read(path)!.toString("latin1")).replaceAll("#ACK", "#OLD"),
            "latin1",
          ),
        );
    bed.restart("m0", "r0a", "r0b");
    expect(await writer.untilAcked(PROGRESS_MS)).not.toBe("r0b");
  },
);

bedScenario("a master keeps its position through an AOF rewrite during its recovery", ALWAYS, async (bed) => {
  const writer = await outdateReplica(bed);
  for (const name of ["m0", "r0a"]) bed.server(name).losePower();
  bed.restart("m0");
  await bed.sim.sleep(50);
  await bed.server("m0").connect().must("BGREWRITEAOF");
  await bed.until(() => bed.logged("m0", "rewrite finished").length > 0, 1000);
  expect(bed.state("m0").status.kind).toBe("recovering");
  bed.server("m0").losePower();
  removeAof(bed, "r0a");
  bed.restart("m0", "r0a");
  bed.resume("r0b");
  expect(await writer.untilAcked(PROGRESS_MS)).toBe("m0");
});

for (const restarted of variants([["m0"], ["m0", "r0a"]], 1))
  bedScenario(
    `a shard with two lost replicas survives a power failure of ${restarted.join(" and ")}`,
    { ...ALWAYS, replicas: [3, 0, 0] },
    async (bed) => {
      const writer = await SetWriter.start(bed, 0, 300);
      bed.kill("r0b", "r0c");
      await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
      bed.stallReplication("r0a"); // the master gets ahead
      await bed.sim.sleep(150);
      for (const name of restarted) bed.server(name).losePower();
      bed.restart(...restarted);
      await writer.untilAcked(PROGRESS_MS);
    },
  );

bedScenario("replicas that reconnect during CLIENT PAUSE cause no failover", ALWAYS, async (bed) => {
  await SetWriter.start(bed, 0, 300);
  await bed.must("m0", "CLIENT PAUSE 60000 WRITE");
  await bed.must("m0", "CLIENT KILL TYPE replica");
  await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
  expect(bed.ownerOf(0)).toBe("m0");
});

bedScenario(
  "a master continues after a candidate has collected promises and given up",
  ALWAYS,
  async (bed) => {
    const writer = await SetWriter.start(bed, 0, 300);
    bed.cut("r0a", "m2");
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.state("r0a").election.phase === "voting", 1000);
    bed.cut("r0a", "m0");
    await writer.untilAcked(PROGRESS_MS);
    bed.heal();
    await bed.cluster.untilHealthy();
    await writer.untilAcked(1000);
  },
);

bedScenario(
  "an outdated replica does not win while the in-sync one cannot reach the voters",
  ALWAYS,
  async (bed) => {
    const writer = await outdateReplica(bed);
    for (const voter of ["m1", "m2"]) bed.cut("r0a", voter);
    bed.kill("m0");
    bed.resume("r0b");
    expect(await writer.isAckedWithin(PROGRESS_MS)).toBe(false);
    bed.heal();
    expect(await writer.untilAcked(PROGRESS_MS)).toBe("r0a");
  },
);
