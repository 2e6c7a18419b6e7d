// With default settings, a failover during either kind of slot migration loses no acknowledged write and hides no key.
import { describe, expect } from "bun:test";
import { hasFailed } from "../../../../src/cluster/node.ts";
import { NO_REPLY, PORT } from "../connection.ts";
import { cut } from "../steps.ts";
import { Export, verifyConvergence } from "./support/atomic-migration.ts";
import {
  expectWholeSlot,
  fillSlot,
  follow,
  KEYS,
  moveKeys,
  moveSlot,
  openSlot,
  SLOT,
} from "./support/key-migration.ts";
import { bedScenario, keyIn, type Layout, type Testbed } from "./support/testbed.ts";

const LAYOUT: Layout = { replicas: [1, 1, 0] };
/** The last three masters are a majority without the source and the target. */
const FIVE_SHARDS: Layout = { replicas: [1, 1, 0, 0, 0] };
const [FIRST_KEY, NEW_KEY] = [keyIn(SLOT, 0), keyIn(SLOT, "new")];
/** Less than the time after which a master stops waiting for a replica. */
const BRIEF_MS = 500;

const slotCount = (bed: Testbed, name: string): number => bed.state(name).myself.slotCount;

async function expectAllKeys(bed: Testbed, first: string): Promise<void> {
  for (let n = 0; n < KEYS; n++) expect(await follow(bed, first, "GET", keyIn(SLOT, n))).toBe(String(n));
}

async function replace(bed: Testbed, master: string, replica: string): Promise<void> {
  bed.kill(master);
  await bed.until(() => bed.isMaster(replica), 20_000);
  await bed.untilAgreed(20_000);
}

/** Expects that a reply arrives only after the replica has resumed. */
async function expectToWaitFor<T>(bed: Testbed, replica: string, request: () => Promise<T>): Promise<T> {
  bed.pause(replica);
  const reply = request();
  expect(await Promise.race([reply, bed.sim.sleep(BRIEF_MS)])).toBeUndefined();
  bed.resume(replica);
  return reply;
}

describe("key by key", () => {
  const migrateFirstKey = (bed: Testbed, to: string): Promise<unknown> =>
    bed.server("m0").connect().call("MIGRATE", bed.server(to).host, PORT, FIRST_KEY, 0, 5000);

  async function halfMove(bed: Testbed, to = "m1"): Promise<void> {
    await fillSlot(bed);
    await openSlot(bed, "m0", to);
    await moveKeys(bed, "m0", to, KEYS / 2);
    expect(await follow(bed, "m0", "SET", NEW_KEY, "written")).toBe("OK");
  }

  /** Gives the master without slots a replica. */
  async function replicateSpare(bed: Testbed): Promise<void> {
    const { shards } = bed.cluster;
    shards.at(-2)!.push(...shards.pop()!);
    await bed.must("s1", "CLUSTER REPLICATE $s0");
    await bed.cluster.untilHealthy();
  }

  for (const [target, replica] of [
    ["m1", "r1a"],
    ["s0", "s1"],
  ] as const)
    bedScenario(
      `the source keeps a key until the replica of ${target} has it`,
      { ...LAYOUT, spares: 2 },
      async (bed) => {
        await replicateSpare(bed);
        await fillSlot(bed);
        await openSlot(bed, "m0", target);
        const reply = expectToWaitFor(bed, replica, () => migrateFirstKey(bed, target));
        await bed.sim.sleep(BRIEF_MS / 2);
        expect([bed.keyCount("m0", SLOT), bed.keyCount(target, SLOT)]).toEqual([KEYS, 1]);
        expect(await reply).toBe("OK");
      },
    );

  bedScenario("ASK waits until the source's replica has deleted the key", LAYOUT, async (bed) => {
    await fillSlot(bed);
    await openSlot(bed, "m0", "m1");
    const reply = await expectToWaitFor(bed, "r0a", async () => {
      void migrateFirstKey(bed, "m1");
      await bed.until(() => bed.keyCount("m0", SLOT) === KEYS - 1, BRIEF_MS);
      return bed.server("m0").connect().call("SET", FIRST_KEY, "changed");
    });
    expect(reply).toStartWith("-ASK");
  });

  bedScenario("the source sends no ASK for a slot that has opened during a pause", LAYOUT, async (bed) => {
    await bed.must("m0", "CLIENT PAUSE 10000 WRITE");
    await openSlot(bed, "m0", "m1");
    expect(await bed.call("m0", `SET ${NEW_KEY} 1`)).toStartWith("-TRYAGAIN");
    await bed.must("m0", "CLIENT UNPAUSE");
    await bed.sim.until("ASK", async () => String(await bed.call("m0", `GET ${NEW_KEY}`)).startsWith("-ASK"));
  });

  bedScenario(
    "the target confirms SETSLOT NODE once its replica knows the new owner",
    LAYOUT,
    async (bed) => {
      await fillSlot(bed);
      await openSlot(bed, "m0", "m1");
      await moveKeys(bed, "m0", "m1");
      for (const name of ["m0", "m1", "m2", "r0a"]) bed.delayBus(name, "r1a", 900);
      await expectToWaitFor(bed, "r1a", () =>
        bed.server("m1").connect().must("CLUSTER", "SETSLOT", SLOT, "NODE", bed.server("m1").id),
      );
      expect(bed.nameOf(bed.state("r1a").slots.owner(SLOT)?.id)).toBe("m1");
      await replace(bed, "m1", "r1a");
      await expectWholeSlot(bed);
    },
  );

  for (const failed of [["m0"], ["m1"], ["m0", "m1"], ["m1", "m0"]])
    bedScenario(
      `the slot stays open after a failover of ${failed.join(", then ")}`,
      FIVE_SHARDS,
      async (bed) => {
        await halfMove(bed);
        for (const name of failed) await replace(bed, name, `r${name[1]}a`);
        const [source, target] = [failed.includes("m0") ? "r0a" : "m0", failed.includes("m1") ? "r1a" : "m1"];
        expect(bed.openSlots().toSorted()).toEqual(
          [`${source}: [${SLOT}->-${target}]`, `${target}: [${SLOT}-<-${source}]`].toSorted(),
        );
        await expectAllKeys(bed, "m2");
        await moveSlot(bed, source, target);
        bed.restart(...failed);
        await expectWholeSlot(bed);
        expect(await follow(bed, "m2", "GET", NEW_KEY)).toBe("written");
      },
    );

  for (const name of ["m0", "m1", "s0"])
    bedScenario(
      `all keys are served after ${name} restarts without files`,
      { ...LAYOUT, spares: 2, directives: { appendonly: "no" } },
      async (bed) => {
        await replicateSpare(bed);
        await halfMove(bed, name === "s0" ? "s0" : "m1");
        bed.kill(name);
        bed.restart(name);
        await bed.cluster.untilHealthy();
        await expectAllKeys(bed, "m2");
      },
    );

  bedScenario(
    "the slot stays open after a power failure of a source without replicas",
    { replicas: [0, 0, 0], directives: { appendonly: "yes", appendfsync: "always" } },
    async (bed) => {
      await bed.sim.sleep(2000);
      await halfMove(bed);
      bed.server("m0").losePower();
      bed.restart("m0");
      await bed.cluster.untilHealthy();
      await expectAllKeys(bed, "m2");
    },
  );

  bedScenario("a slot that was closed stays closed after a failover", LAYOUT, async (bed) => {
    await fillSlot(bed);
    await openSlot(bed, "m0", "m1");
    for (const name of ["m1", "m0"]) await bed.must(name, `CLUSTER SETSLOT ${SLOT} STABLE`);
    await replace(bed, "m0", "r0a");
    await expectWholeSlot(bed);
  });
});

describe("atomic", () => {
  bedScenario(
    "a drained master redirects its clients although it gets no quorum",
    { ...LAYOUT, directives: { "cluster-allow-replica-migration": "no" } },
    async (bed) => {
      await bed.must("m0", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 2000 NODE $m1");
      await bed.until(() => bed.ownerOf(0) === "m1", 5000);
      await bed.must("m0", "CLUSTER MIGRATESLOTS SLOTSRANGE 2001 5460 NODE $m2");
      await bed.until(() => bed.ownerOf(5460) === "m2", 5000);
      for (const name of ["m1", "r1a", "m2"]) await bed.must(name, "CLUSTER FORGET $m0");
      bed.kill("r0a");
      await bed.sim.sleep(1500);
      expect(await bed.call("m0", `SET ${NEW_KEY} 1`)).toStartWith("-MOVED");
    },
  );

  bedScenario(
    "a source that exports its last slot sends the replies that wait for its replica",
    LAYOUT,
    async (bed) => {
      await bed.must("m0", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 5460 NODE $m2");
      await bed.until(() => bed.state("m2").reservations.size > 0, 5000);
      bed.pause("r0a");
      expect(await bed.call("m0", `SET ${NEW_KEY} written`)).toBe("OK");
      expect(bed.isMaster("m0")).toBe(false);
      expect(await bed.call("m2", `GET ${NEW_KEY}`)).toBe("written");
    },
  );

  bedScenario(
    "a source that exports its last slot still replicates the keys that it imports",
    LAYOUT,
    async (bed) => {
      const slot = 6000;
      await bed.must("m0", "CLUSTER MIGRATESLOTS SLOTSRANGE 0 5460 NODE $m2");
      await bed.must("m0", `CLUSTER SETSLOT ${slot} IMPORTING $m1`);
      await bed.until(() => bed.state("m2").reservations.size > 0, 5000);
      const replies = await expectToWaitFor(bed, "r0a", () =>
        bed
          .server("m0")
          .connect()
          .pipeline([["ASKING"], ["SET", keyIn(slot, 0), "written"]]),
      );
      expect(replies).toEqual(["OK", "OK"]);
      expect(slotCount(bed, "m0")).toBe(0);
    },
  );

  /** Starts the migration, and cuts these nodes off just before the target takes the slot. */
  async function isolateDuringTransfer(bed: Testbed, ...side: string[]): Promise<void> {
    await fillSlot(bed);
    const move = await Export.start(bed, "m0", "m1", [SLOT]);
    await bed.until(() => move.job.phase === "transferring", 5000);
    bed.partition(...side);
    await bed.until(() => bed.claims("m1", SLOT), 5000);
  }

  async function expectConvergence(bed: Testbed): Promise<void> {
    await bed.sim.sleep(15_000); // the majority replaces or gives up every node that it can
    await verifyConvergence(bed, [SLOT]);
    await expectAllKeys(bed, "m2");
  }

  bedScenario(
    "the source asks for no transfer until its replica knows of the migration",
    LAYOUT,
    async (bed) => {
      await fillSlot(bed);
      bed.pause("r0a");
      const move = await Export.start(bed, "m0", "m1", [SLOT]);
      await bed.sim.sleep(BRIEF_MS);
      expect(move.job.phase).toBe("streaming");
      bed.resume("r0a");
      expect((await move.result()).phase).toBe("done");
    },
  );

  bedScenario(
    "the target takes the slot only once a replica without the keys is unlisted",
    LAYOUT,
    async (bed) => {
      await fillSlot(bed);
      bed.pause("r1a");
      const move = await Export.start(bed, "m0", "m1", [SLOT]);
      await bed.until(() => bed.claims("m1", SLOT), 10_000);
      expect((await bed.server("m1").info("replication"))["in_sync_nodes"]).toBe(bed.server("m1").id);
      expect((await move.result()).phase).toBe("done");
    },
  );

  for (const side of [
    ["m1", "r1a"],
    ["m0", "m1", "r1a"],
  ])
    bedScenario(
      `a write on the target survives when ${side.join(", ")} are cut off`,
      FIVE_SHARDS,
      async (bed) => {
        await isolateDuringTransfer(bed, ...side);
        await bed.must("m1", `SET ${NEW_KEY} written`);
        await expectConvergence(bed);
        expect(await follow(bed, "m2", "GET", NEW_KEY)).toBe("written");
      },
    );

  const WITH_ACKS: Layout = { ...FIVE_SHARDS, directives: { "cluster-write-acks": 1 } };
  const untilFailed = (bed: Testbed, name: string): Promise<void> =>
    bed.until(() => hasFailed(bed.state("m0").nodes.get(bed.server(name).id)!), 20_000);

  bedScenario("a required replica that has missed an export is not elected", WITH_ACKS, async (bed) => {
    await fillSlot(bed);
    const side = ["m0", "m1", "r1a"];
    const majority = ["m2", "m3", "m4"].map((name) => bed.server(name));
    const healMajority = cut(bed.sim, [bed.server("r0a")], majority);
    for (const name of side) {
      bed.cut(name, "r0a");
      bed.cut("r0a", name);
    }
    await untilFailed(bed, "r0a");
    const move = await Export.start(bed, "m0", "m1", [SLOT]);
    await bed.until(() => move.job.phase === "transferring", 5000);
    bed.partition(...side);
    await bed.until(() => bed.claims("m1", SLOT), 5000);
    await bed.must("m1", `SET ${NEW_KEY} written`);
    healMajority();
    await expectConvergence(bed);
    expect(await follow(bed, "m2", "GET", NEW_KEY)).toBe("written");
  });

  bedScenario(
    "a required replica can be elected once it has caught up with an export",
    WITH_ACKS,
    async (bed) => {
      await fillSlot(bed);
      bed.pause("r0a");
      await untilFailed(bed, "r0a");
      const move = await Export.start(bed, "m0", "m1", [SLOT]);
      expect((await move.result()).phase).toBe("done");
      const write = `SET ${keyIn(SLOT + 1, 0)} 1`;
      expect(await bed.call("m0", write)).not.toBe("OK");
      bed.resume("r0a");
      await bed.sim.until("a write", async () => (await bed.call("m0", write)) === "OK");
      await replace(bed, "m0", "r0a");
      await expectAllKeys(bed, "m2");
    },
  );

  bedScenario(
    "a promoted replica exports all slots while its required predecessor is down",
    WITH_ACKS,
    async (bed) => {
      await fillSlot(bed);
      bed.kill("m0");
      await bed.until(() => bed.isMaster("r0a"), 20_000);
      await bed.sim.sleep(5000);
      await bed.must("r0a", `CLUSTER MIGRATESLOTS SLOTSRANGE 0 ${slotCount(bed, "r0a") - 1} NODE $m1`);
      await bed.until(() => bed.ownerOf(SLOT) === "m1", 5000);
      await expectAllKeys(bed, "m2");
    },
  );

  bedScenario(
    "a replaced master acknowledges nothing when it learns that another shard has its slots",
    {
      ...FIVE_SHARDS,
      directives: { "cluster-allow-replica-migration": "no", "cluster-node-timeout": 15_000 },
    },
    async (bed) => {
      await bed.must("m0", `SET ${NEW_KEY} written`);
      const others = bed.names.filter((name) => name !== "m0");
      for (const name of others) bed.cut("m0", name);
      for (const name of others) if (name !== "m1") bed.cut(name, "m0");
      await bed.sim.sleep(100);
      const reply = bed.server("m0").connect().call("DEL", NEW_KEY);
      await bed.sim.sleep(1500);
      await bed.must("r0a", "CLUSTER FAILOVER FORCE");
      await bed.until(() => bed.isMaster("r0a"), 5000);
      await bed.sim.sleep(500);
      await bed.must("r0a", `CLUSTER MIGRATESLOTS SLOTSRANGE 0 ${slotCount(bed, "r0a") - 1} NODE $m1`);
      await bed.until(() => slotCount(bed, "m0") === 0, 20_000);
      await bed.sim.sleep(2000);
      bed.heal();
      expect(await reply).toBe(NO_REPLY);
    },
  );

  bedScenario(
    "the source keeps the keys if the target's replica is elected without the slot",
    FIVE_SHARDS,
    async (bed) => {
      await fillSlot(bed);
      await Export.start(bed, "m0", "m1", [SLOT]);
      let heal: (() => void) | undefined;
      bed.sim.onLog = (host, text) => {
        if (host !== bed.server("m1").host || !text.startsWith("New configEpoch")) return;
        heal ??= cut(
          bed.sim,
          [bed.server("m1")],
          ["r0a", "r1a", "m2", "m3", "m4"].map((name) => bed.server(name)),
        );
      };
      await bed.until(() => heal !== undefined, 5000);
      await bed.sim.sleep(BRIEF_MS);
      expect(bed.keyCount("m0", SLOT)).toBe(KEYS);
      bed.kill("m1");
      heal!();
      await expectConvergence(bed);
    },
  );

  bedScenario(
    "a replica that hears of the transfer only in the stream keeps the slot",
    FIVE_SHARDS,
    async (bed) => {
      await fillSlot(bed);
      await Export.start(bed, "m0", "m1", [SLOT]);
      await bed.until(() => bed.state("m0").slots.leaving.has(SLOT), 5000);
      for (const name of bed.names) bed.delayBus("m1", name, 60_000);
      await bed.until(() => bed.claims("m1", SLOT), 5000);
      await bed.must("m1", `SET ${NEW_KEY} written`);
      expect(bed.nameOf(bed.state("r1a").slots.owner(SLOT)?.id)).toBe("m1");
      await replace(bed, "m1", "r1a");
      expect(await follow(bed, "m2", "GET", NEW_KEY)).toBe("written");
      await expectAllKeys(bed, "m2");
    },
  );

  bedScenario(
    "the source's replica takes the slot back from the target's replica",
    FIVE_SHARDS,
    async (bed) => {
      await fillSlot(bed);
      const move = await Export.start(bed, "m0", "m1", [SLOT]);
      await bed.until(() => move.job.phase === "transferring", 5000);
      bed.kill("m1", "m0");
      await bed.until(() => bed.ownerOf(SLOT) === "r0a" && bed.openSlots().length === 0, 30_000);
      await expectAllKeys(bed, "m2");
    },
  );

  bedScenario(
    "a slot stays frozen through two failovers of the source",
    { replicas: [2, 0, 0, 0, 0] },
    async (bed) => {
      await fillSlot(bed);
      const move = await Export.start(bed, "m0", "m1", [SLOT]);
      await bed.until(() => move.job.phase === "transferring", 5000);
      bed.kill("m1", "m0");
      await bed.until(() => bed.isMaster("r0a") || bed.isMaster("r0b"), 20_000);
      bed.restart("m0");
      const successor = bed.isMaster("r0a") ? "r0a" : "r0b";
      await bed.until(() => bed.masterOf("m0") === successor && bed.inSyncList("m0").length === 3, 20_000);
      await bed.sim.sleep(1000);
      bed.kill(successor);
      await bed.until(() => bed.running.some((name) => bed.claims(name, SLOT)), 20_000);
      bed.restart("m1");
      await bed.until(() => bed.ownerOf(SLOT) !== undefined && bed.openSlots().length === 0, 30_000);
      await bed.sim.sleep(3000);
      await expectAllKeys(bed, "m2");
    },
  );

  const ASYNC: Layout = { ...FIVE_SHARDS, directives: { "async-replication": "yes", appendonly: "no" } };

  bedScenario("a source that restarts with older data keeps no slot that was leaving", ASYNC, async (bed) => {
    await bed.fill("m0", SLOT, 1);
    await bed.must("m0", "SAVE");
    await fillSlot(bed);
    const move = await Export.start(bed, "m0", "m1", [SLOT]);
    await bed.until(() => move.job.phase === "transferring", 5000);
    bed.kill("m1", "m0");
    bed.restart("m0");
    await bed.until(() => bed.masterOf("m0") === "r0a" && bed.openSlots().length === 0, 30_000);
    await bed.untilAgreed(30_000);
    await expectAllKeys(bed, "m2");
  });

  bedScenario(
    "the source takes the slot back once its failed target is forgotten",
    { ...LAYOUT, spares: 1 },
    async (bed) => {
      await fillSlot(bed);
      const move = await Export.start(bed, "m0", "s0", [SLOT]);
      await bed.until(() => move.job.phase === "transferring", 5000);
      bed.kill("s0");
      await bed.sim.sleep(15_000);
      expect(bed.openSlots()).toEqual([`m0: [${SLOT} frozen for s0]`]);
      expect(bed.logged("m0", "may have taken them before it failed")).toHaveLength(1);
      await bed.must("m0", "CLUSTER FORGET $s0");
      expect((await move.result()).phase).toBe("failed");
      await expectAllKeys(bed, "m2");
    },
  );
});
