// Injects faults into a shard of real processes: partitions, crashes, and disks that hang, fill up or lose data. No
// acknowledged write may be lost, and writes must resume without an operator.
import { afterEach, describe, expect, test } from "bun:test";
import { readdirSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { journalOf } from "../../../src/io/journal.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ask, must } from "../../support/client.ts";
import { nodesOf, untilElectable } from "../../support/cluster.ts";
import { canBreakNetwork } from "../../support/clusters/breakable-network.ts";
import { ListWriter } from "../../support/clusters/list-writer.ts";
import { idAt, isMasterAt, LIST, Shard, type ShardLayout } from "../../support/clusters/shard.ts";
import { type StartServer, untilReported } from "../../support/clusters/shard.ts";
import { eventually } from "../../support/eventually.ts";
import { SOURCE_MAIN } from "../../support/install/runtimes.ts";
import { canMount, smallDisk } from "../../support/persistence/disks.ts";
import { type Flags, ROOT, start, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());

/** `startSlotmesh` would turn the AOF off. */
const DEFAULTS = { appendonly: "yes", "cluster-node-timeout": 3000 };
const TWO_COPIES = { ...DEFAULTS, "cluster-write-acks": 1 };
const hasSmallDisks = await canMount(smallDisk);

/** Runs `work` on a shard that has acknowledged some writes. By default, the shard has one replica. */
async function withShard(
  layout: Partial<ShardLayout>,
  work: (shard: Shard, master: number, replica: number) => Promise<void>,
): Promise<void> {
  const shard = await Shard.start(scope, { replicas: 1, voters: 2, flags: DEFAULTS, ...layout });
  const [master, replica] = shard.members as [number, number];
  await shard.withLogs(async () => {
    await shard.append(master, 10);
    await untilElectable(shard.members.slice(1));
    await work(shard, master, replica);
  });
}

describe.skipIf(!canBreakNetwork)("a master that its clients still reach", () => {
  test("acknowledges no write that its successor lacks", () =>
    withShard({ isBreakable: true }, async (shard, master, replica) => {
      const writer = new ListWriter(scope, LIST, shard.members);
      await writer.untilWritten(20);
      await shard.network!.cutOff(master);
      await shard.untilWritable([replica]);
      await writer.untilWritten(20);
      await shard.network!.heal();
      await writer.stop();
      expect(await shard.expectAppended()).toBe(replica);
      for (const port of shard.members) await shard.expectElements(port, writer.acknowledged);
    }));

  test("stops serving reads before its successor starts", () =>
    withShard({ isBreakable: true }, async (shard, master, replica) => {
      const reader = await shard.serverAt(master).connect();
      await shard.network!.cutOff(master);
      await eventually(() => isMasterAt(replica));
      expect(await reader.ask("LLEN", LIST)).toStartWith("-CLUSTERDOWN");
      await shard.network!.heal();
    }));

  test.each<[string, Flags, boolean]>([
    ["continues alone", DEFAULTS, true],
    ["yields if cluster-write-acks requires a replica", TWO_COPIES, false],
  ])("loses its links to both replicas, and %s", (_, flags, staysMaster) =>
    withShard({ replicas: 2, flags, isBreakable: true }, async (shard, master) => {
      const replicas = shard.members.slice(1);
      for (const replica of replicas) await shard.network!.cutLink(master, replica);
      await shard.append(await shard.untilWritable(staysMaster ? [master] : replicas));
      await shard.network!.heal();
      await shard.expectAppended();
    }),
  );
});

describe("an outdated replica waits for its crashed master", () => {
  test("after the master has continued without it", () =>
    withShard({}, async (shard, master, replica) => {
      const masterId = await idAt(master);
      shard.serverAt(replica).child.kill("SIGSTOP");
      await must({ port: master }, "CLIENT", "KILL", "TYPE", "replica");
      await shard.append(master);
      await shard.crash(master);
      shard.serverAt(replica).child.kill("SIGCONT");
      await untilReported(replica, { role: "slave", in_sync_waiting_for: masterId });
      await shard.restart(master);
      expect(await shard.expectAppended()).toBe(master);
    }));

  test("after a stand-in has replaced it, and has been lost and forgotten", () =>
    withShard({ flags: TWO_COPIES }, async (shard, master, replica) => {
      const masterId = await idAt(master);
      const running = shard.ports.filter((port) => port !== replica);
      await shard.crash(replica);

      const standIn = await startSlotmesh(scope, TWO_COPIES);
      const standInId = await idAt(standIn.port);
      for (const port of running) await must(standIn, "CLUSTER", "MEET", "127.0.0.1", `${port}`);
      await eventually(() => must(standIn, "CLUSTER", "REPLICATE", masterId));
      await untilReported(master, { in_sync_nodes: `${masterId} ${standInId}` });
      await shard.append(await shard.untilWritable([master]));
      await standIn.stop("SIGKILL");
      for (const port of running) await ask({ port }, "CLUSTER", "FORGET", standInId);
      expect((await nodesOf(master)).map(({ id }) => id)).not.toContain(standInId);

      await shard.crash(master);
      await shard.restart(replica);
      await untilReported(replica, { role: "slave", in_sync_waiting_for: expect.stringContaining(masterId) });
      await shard.restart(master);
      expect(await shard.expectAppended()).toBe(master);
    }));
});

describe("all nodes crash, and the master's AOF loses its second half", () => {
  function truncateAof(dir: string): void {
    const folder = join(dir, "appendonlydir");
    const path = join(
      folder,
      readdirSync(folder).findLast((name) => name.endsWith(".incr.aof"))!,
    );
    truncateSync(path, Math.floor(statSync(path).size / 2));
    rmSync(journalOf(path), { force: true });
  }

  test("a replica takes over when they restart together", () =>
    withShard({ replicas: 2, flags: TWO_COPIES }, async (shard, master) => {
      await shard.append(master);
      await shard.crash(...shard.members);
      truncateAof(shard.serverAt(master).dir);
      await Promise.all(shard.members.map((port) => shard.restart(port)));
      expect(await shard.expectAppended()).not.toBe(master);
    }));

  test.each<[string, Flags, boolean]>([
    ["are listed", TWO_COPIES, true],
    ["were unlisted just before its crash", DEFAULTS, false],
  ])("a master that restarts first waits for replicas that %s", (_, flags, areListed) =>
    withShard({ replicas: 2, flags }, async (shard, master) => {
      const [masterId, ...ids] = await Promise.all(shard.members.map(idAt));
      const replicas = shard.members.slice(1);
      await shard.append(master);
      await shard.crash(...(areListed ? shard.members : replicas));
      if (!areListed) {
        await untilReported(master, { in_sync_nodes: masterId });
        await shard.untilWritable([master]);
        await shard.crash(master);
      }
      truncateAof(shard.serverAt(master).dir);
      await shard.restart(master);
      await untilReported(master, { in_sync_waiting_for: expect.stringContaining(ids[0]!) });
      expect(await ask({ port: master }, "LLEN", LIST)).toStartWith("-CLUSTERDOWN");
      for (const port of replicas) await shard.restart(port);
      expect(await shard.expectAppended()).not.toBe(master);
    }),
  );
});

describe("a master that answers on the bus yields to its replica", () => {
  /** The successor acknowledges writes while the old master's disk is still broken. */
  async function expectYield(shard: Shard, breakDisk: () => void, repairDisk: () => void): Promise<void> {
    const writer = new ListWriter(scope, LIST, shard.members);
    await writer.untilWritten(20);
    breakDisk();
    const successor = await shard.untilWritable(shard.members.slice(1));
    await writer.untilWritten(20);
    await writer.stop();
    repairDisk();
    expect(await shard.expectAppended()).toBe(successor);
    for (const port of shard.members) await shard.expectElements(port, writer.acknowledged);
  }

  test.each<[string, Flags, number]>([
    ["by default", DEFAULTS, 1],
    ["with cluster-write-acks", TWO_COPIES, 2],
  ])("when its fsync hangs, %s", async (_, flags, replicas) => {
    const marker = join(tempDir(scope), "hang");
    const preload = `${ROOT}test/support/persistence/hanging-disk.ts`;
    const command = [process.execPath, "--preload", preload, SOURCE_MAIN, "server"];
    const startMaster: StartServer = (serverScope, own, options) =>
      start(
        serverScope,
        "slotmesh",
        command,
        { ...own, bind: "127.0.0.1", "warm-up": "no" },
        { ...options, env: { SLOTMESH_TEST_HANG: marker } },
      );
    const starterOf = (index: number): StartServer => (index === 0 ? startMaster : startSlotmesh);
    await withShard({ replicas, flags, starterOf }, (shard) =>
      expectYield(
        shard,
        () => writeFileSync(marker, ""),
        () => rmSync(marker),
      ),
    );
  });

  // Under `appendfsync always`, a failed write ends the process.
  test.skipIf(!hasSmallDisks)("when its disk is full, under appendfsync everysec", async () => {
    const dir = await smallDisk(scope, 4);
    const filler = join(dir, "filler");
    const startMaster: StartServer = (serverScope, own, options) =>
      startSlotmesh(serverScope, own, { ...options, dir });
    const starterOf = (index: number): StartServer => (index === 0 ? startMaster : startSlotmesh);
    const fill = (): void => expect(() => writeFileSync(filler, Buffer.alloc(4 << 20))).toThrow("ENOSPC");
    await withShard({ flags: { ...DEFAULTS, appendfsync: "everysec" }, starterOf }, (shard) =>
      expectYield(shard, fill, () => rmSync(filler)),
    );
  });
});
