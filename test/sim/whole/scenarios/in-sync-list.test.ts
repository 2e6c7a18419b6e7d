// The in-sync list with default durability: what a shard does when its nodes fail, and that it loses no acknowledged
// write. `untilAcked` checks all acknowledged writes each time.
import { describe, expect } from "bun:test";
import { shutDown } from "../steps.ts";
import { SetWriter } from "./support/set-writer.ts";
import {
  bedScenario,
  DURABLE,
  keyIn,
  type Layout,
  NODE_TIMEOUT_MS,
  type Testbed,
} from "./support/testbed.ts";

const layout = (replicas: number, directives = {}, spares = 0): Layout => ({
  replicas: [replicas, 1, 1],
  spares,
  delayMs: 1,
  directives: { ...DURABLE, ...directives },
});

const ONE_ACK = { "cluster-write-acks": 1 };
const LONG_MS = 10 * NODE_TIMEOUT_MS;

const infoOf = (bed: Testbed, name: string) => bed.server(name).info("replication");

async function listOf(bed: Testbed, name: string) {
  const { in_sync_nodes: ids = "" } = await infoOf(bed, name);
  return ids.split(" ").map((id) => bed.nameOf(id));
}

/** Drops the second half of each of a stopped node's AOF increments. */
function truncateAof(bed: Testbed, name: string): void {
  const { volume } = bed.server(name);
  for (const path of volume.list().filter((each) => each.endsWith(".incr.aof"))) {
    const bytes = volume.read(path)!;
    volume.write(path, bytes.subarray(0, bytes.length >> 1));
  }
}

/** Copies a node's files. Returns a function that puts the copy back while the node is stopped. */
function copyFiles(bed: Testbed, name: string): () => void {
  const { volume } = bed.server(name);
  const files = volume.list().map((path) => [path, volume.read(path)!] as const);
  return () => files.forEach(([path, bytes]) => volume.write(path, bytes));
}

describe("a replica that fails", () => {
  bedScenario("pauses writes for less than 100 ms if its process ends", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("r0a");
    await writer.untilAcked(100);
    expect(await listOf(bed, "m0")).toEqual(["m0"]);
    bed.restart("r0a");
    await bed.until(() => bed.server("r0a").isAnnounced, 3000);
  });

  bedScenario("pauses writes for less than 1.5 s if it falls silent", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.pause("r0a");
    await writer.untilAcked(1500);
    bed.resume("r0a");
    await bed.sim.until("it is listed again", async () => (await listOf(bed, "m0")).includes("r0a"));
  });

  bedScenario("is not elected without the writes that it has missed", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.pause("r0a");
    await writer.untilAcked(1500);
    bed.kill("m0");
    bed.resume("r0a");
    await bed.sim.sleep(LONG_MS);
    await bed.must("r0a", "CLUSTER FAILOVER FORCE");
    await bed.sim.sleep(LONG_MS);
    expect(await infoOf(bed, "r0a")).toMatchObject({
      in_sync_status: "unlisted",
      in_sync_waiting_for: bed.server("m0").id,
    });
    expect(bed.logged("r0a", "slotmesh recover")).not.toBeEmpty();
    bed.restart("m0");
    expect(await writer.untilAcked(3000)).toBe("m0");
  });

  bedScenario(
    "blocks a master that cannot save nodes.conf, and the log says why",
    layout(1, { appendonly: "no" }),
    async (bed) => {
      const writer = await SetWriter.start(bed);
      const master = bed.server("m0");
      master.mayFailOnDisk = true;
      master.volume.capacityBytes = master.volume.usedBytes;
      bed.kill("r0a");
      await bed.until(() => bed.logged("m0", "cannot save a list without it").length > 0, LONG_MS);
      expect(bed.logged("m0", "slotmesh recover")).toBeEmpty();
      master.volume.capacityBytes = Infinity;
      expect(await writer.untilAcked(3000)).toBe("m0");
    },
  );

  bedScenario("costs nothing if it is barred from failover", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    await bed.must("r0a", "CONFIG SET cluster-replica-no-failover yes");
    await bed.until(() => !bed.server("r0a").isAnnounced, 1000);
    bed.pause("r0a");
    await writer.untilAcked(100);
    bed.resume("r0a");
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r0a"), 2000);
    expect(await writer.untilAcked(500)).toBe("r0a");
  });

  bedScenario("is not elected after a stand-in has come and gone", layout(1, ONE_ACK, 1), async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("r0a");
    await bed.must("s0", "CLUSTER REPLICATE $m0");
    await writer.untilAcked(10_000);
    bed.kill("s0");
    await bed.must("m0", "CLUSTER FORGET $s0");
    await bed.sim.sleep(NODE_TIMEOUT_MS);
    bed.kill("m0");
    bed.restart("r0a");
    await bed.sim.sleep(LONG_MS);
    bed.restart("m0");
    expect(await writer.untilAcked(LONG_MS)).toBe("m0");
  });
});

describe("a master that is cut off", () => {
  for (const side of [["m0"], ["m0", "r0a"]])
    bedScenario(`loses no write (its side: ${side})`, layout(side.length), async (bed) => {
      const writer = await SetWriter.start(bed);
      bed.partition(...side);
      await bed.until(() => bed.isMaster(side.length === 1 ? "r0a" : "r0b"), LONG_MS);
      await writer.untilAcked(2000);
      bed.heal();
      await bed.untilAgreed(LONG_MS);
      expect(await writer.untilAcked(2000)).not.toBe("m0");
    });

  bedScenario(
    "stops serving reads before its successor starts",
    layout(1, { "cluster-node-timeout": 15_000 }),
    async (bed) => {
      await bed.fill("m0", 0, 1);
      bed.partition("m0");
      await bed.sim.sleep(14_000);
      expect(bed.isMaster("r0a")).toBe(false);
      expect(await bed.call("m0", `GET ${keyIn(0, 0)}`)).toStartWith("-CLUSTERDOWN");
    },
  );

  for (const directives of [{}, ONE_ACK])
    bedScenario(
      `from its replicas alone accepts writes again (${JSON.stringify(directives)})`,
      layout(2, directives),
      async (bed) => {
        const writer = await SetWriter.start(bed);
        for (const replica of ["r0a", "r0b"]) {
          bed.cut("m0", replica);
          bed.cut(replica, "m0");
        }
        await bed.sim.sleep(100);
        await writer.untilAcked(LONG_MS);
      },
    );

  bedScenario("from replication alone yields if it needs a replica", layout(2, ONE_ACK), async (bed) => {
    const writer = await SetWriter.start(bed);
    const isReplaced = () => {
      for (const replica of ["r0a", "r0b"]) if (bed.masterOf(replica) === "m0") bed.stallReplication(replica);
      return !bed.isMaster("m0");
    };
    await bed.until(isReplaced, LONG_MS);
    await writer.untilAcked(LONG_MS);
  });

  bedScenario(
    "cannot take its slots back with an epoch for which no master voted",
    layout(1),
    async (bed) => {
      const writer = await SetWriter.start(bed);
      bed.partition("m0");
      await bed.until(() => bed.isMaster("r0a"), LONG_MS);
      await writer.untilAcked(2000);
      // Each bump needs a greater epoch of another node in the master's view, so the test supplies the result.
      Object.assign(bed.state("m0"), { currentEpoch: 100 });
      await bed.server("m0").connect().must("CLUSTER", "BUMPEPOCH");
      bed.heal();
      await bed.sim.sleep(LONG_MS);
      await bed.untilAgreed(LONG_MS);
      await writer.untilAcked(2000);
    },
  );
});

describe("a master whose process ends", () => {
  const patient = layout(1, { "cluster-node-timeout": 15_000 });

  bedScenario("is replaced within 100 ms after a crash", patient, async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("m0");
    expect(await writer.untilAcked(100)).toBe("r0a");
  });

  bedScenario(
    "keeps its role if it shuts down and restarts within the node timeout",
    patient,
    async (bed) => {
      const writer = await SetWriter.start(bed);
      await shutDown(bed.sim, bed.server("m0"));
      await bed.sim.sleep(5000);
      bed.restart("m0");
      expect(await writer.untilAcked(2000)).toBe("m0");
      await bed.sim.sleep(1000);
      bed.kill("m0");
      expect(await writer.untilAcked(100)).toBe("r0a");
    },
  );
});

bedScenario("a master whose fsync hangs yields to its replica", layout(1), async (bed) => {
  const writer = await SetWriter.start(bed);
  bed.server("m0").volume.fsyncMs = 4 * NODE_TIMEOUT_MS;
  await bed.sim.sleep(100);
  expect(await writer.untilAcked(3 * NODE_TIMEOUT_MS)).toBe("r0a");
});

describe("a master with a damaged disk", () => {
  const ASYNC = layout(1, { "async-replication": "yes" });

  bedScenario("waits for no dead replica under asynchronous replication", ASYNC, async (bed) => {
    const writer = await SetWriter.start(bed);
    await bed.sim.sleep(500);
    writer.stop();
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.masterOf("m0") === "r0a", LONG_MS);
    bed.kill("m0", "r0a");
    truncateAof(bed, "r0a");
    bed.restart("r0a");
    await bed.sim.sleep(LONG_MS);
    expect(await bed.call("r0a", `SET ${keyIn(0, "new")} 1`)).toBe("OK");
  });

  bedScenario("waits for the other listed nodes if all have crashed", layout(2), async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("m0", "r0a", "r0b");
    truncateAof(bed, "m0");
    bed.restart("m0");
    expect(await writer.isAckedWithin(LONG_MS)).toBe(false);
    const { in_sync_waiting_for: missing } = await infoOf(bed, "m0");
    expect(missing!.split(" ").toSorted()).toEqual([bed.server("r0a").id, bed.server("r0b").id].toSorted());
    bed.restart("r0a", "r0b");
    expect(await writer.untilAcked(LONG_MS)).not.toBe("m0");
  });

  bedScenario("waits for a replica that has left the list with the last copy", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    writer.stop();
    await bed.sim.sleep(100);
    bed.kill("r0a");
    await bed.sim.sleep(100);
    bed.kill("m0");
    truncateAof(bed, "m0");
    bed.restart("m0");
    await bed.sim.sleep(LONG_MS);
    bed.restart("r0a");
    await bed.until(() => bed.isMaster("r0a"), LONG_MS);
    await writer.verify("r0a");
  });

  bedScenario(
    "waits for its predecessor if it has lost the data that it was elected with",
    layout(1),
    async (bed) => {
      const writer = await SetWriter.start(bed);
      writer.stop();
      bed.kill("m0");
      await bed.until(() => bed.isMaster("r0a"), LONG_MS);
      await bed.sim.sleep(100);
      bed.kill("r0a");
      truncateAof(bed, "r0a");
      bed.restart("r0a");
      await bed.sim.sleep(LONG_MS);
      bed.restart("m0");
      await bed.until(() => bed.isMaster("m0") && bed.state("m0").ok, LONG_MS);
      await writer.verify("m0");
    },
  );

  bedScenario(
    "learns of its list from the voters if its directory predates it",
    layout(0, {}, 1),
    async (bed) => {
      const rollBack = copyFiles(bed, "m0");
      await bed.must("s0", "CLUSTER REPLICATE $m0");
      const writer = await SetWriter.start(bed);
      bed.kill("m0", "s0");
      rollBack();
      bed.restart("m0");
      expect(await writer.isAckedWithin(LONG_MS)).toBe(false);
      bed.restart("s0");
      expect(await writer.untilAcked(LONG_MS)).toBe("s0");
    },
  );

  bedScenario("yields if its directory predates its promotion", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    const rollBack = copyFiles(bed, "r0a");
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r0a"), 2000);
    await writer.untilAcked(2000);
    bed.kill("m0", "r0a");
    rollBack();
    bed.restart("m0");
    await bed.sim.sleep(LONG_MS);
    bed.restart("r0a");
    expect(await writer.untilAcked(LONG_MS)).toBe("m0");
  });

  bedScenario("overwrites no replica after its directory was rolled back", layout(1), async (bed) => {
    const writer = await SetWriter.start(bed);
    const rollBack = copyFiles(bed, "m0");
    await bed.sim.sleep(500);
    bed.kill("m0", "r0a");
    rollBack();
    bed.restart("m0");
    await bed.sim.sleep(LONG_MS);
    bed.restart("r0a");
    expect(await writer.untilAcked(LONG_MS)).toBe("r0a");
  });
});

bedScenario(
  "a shard without files serves again by itself after all its nodes have crashed",
  layout(2, { appendonly: "no" }),
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("m0", "r0a", "r0b");
    bed.restart("m0", "r0a");
    expect(await writer.isAckedWithin(LONG_MS)).toBe(true);
  },
);

bedScenario(
  "async-replication waits for no replica",
  layout(1, { "async-replication": "yes" }),
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.pause("r0a");
    await writer.untilAcked(100);
    bed.kill("m0");
    bed.resume("r0a");
    await bed.until(() => bed.isMaster("r0a"), LONG_MS);
    expect(await infoOf(bed, "r0a")).toMatchObject({ in_sync_rules: "async" });
  },
);

bedScenario(
  "a client that has blocked before the first replica waits for it too",
  layout(0, {}, 1),
  async (bed) => {
    const key = keyIn(0, "queue");
    let isServed = false;
    const popped = bed
      .server("m0")
      .connect()
      .call("BLPOP", key, 0)
      .finally(() => (isServed = true));
    await bed.sim.sleep(100);
    await bed.must("s0", "CLUSTER REPLICATE $m0");
    await bed.until(() => bed.server("s0").isAnnounced, 3000);
    bed.pause("s0");
    void bed.call("m0", `RPUSH ${key} job`);
    await bed.sim.sleep(500);
    expect(isServed).toBe(false);
    bed.resume("s0");
    expect(await popped).toEqual([key, "job"]);
  },
);

bedScenario(
  "a client that poses as the listed replica makes no write count on its behalf",
  layout(1),
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.partition("m0");
    const impostor = bed.server("m0").connect();
    await impostor.must(
      "REPLCONF",
      "capa",
      "slotmesh-level:2",
      "capa",
      `slotmesh:${bed.server("r0a").id}/0123abcd`,
    );
    const { state, offset } = bed.server("m0").node!.replication;
    void impostor.call("PSYNC", state.history.replId, offset + 1);
    const count = writer.acked.length;
    for (let i = 0; i < 20; i++) {
      await bed.sim.sleep(20);
      void impostor.call("REPLCONF", "ACK", bed.server("m0").node!.replication.offset);
    }
    expect(bed.server("m0").node!.replication.master.replicas.map(({ session }) => session)).toEqual([
      "0123abcd",
    ]);
    expect(writer.acked.length - count).toBeLessThanOrEqual(1); // a reply may have been on its way
  },
);

bedScenario(
  "nodes that were reset form a new shard, whatever their former epochs",
  layout(1),
  async (bed) => {
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r0a"), 2000);
    await bed.cluster.untilHealthy();
    for (const name of bed.names) await bed.must(name, "CLUSTER RESET HARD");
    await bed.must("r0a", "CLUSTER ADDSLOTSRANGE 0 16383");
    await bed.must("m0", `CLUSTER MEET ${bed.server("r0a").host} 6379`);
    await bed.cluster.retry(bed.server("m0"), "CLUSTER", "REPLICATE", bed.state("r0a").myself.id);
    await bed.until(() => bed.server("m0").isAnnounced, 3000);
  },
);
