// Tests with real processes that a shard keeps its acknowledged writes, and keeps accepting writes, when a replica
// goes silent or the winner of a planned failover stalls.
import { afterEach, describe, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { ListWriter } from "../../support/clusters/list-writer.ts";
import { isMasterAt, LIST, Shard } from "../../support/clusters/shard.ts";
import { eventually } from "../../support/eventually.ts";
import { stallFsync, startStallable } from "../../support/persistence/stalled-fsync.ts";
import { type Flags, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close(), 60_000);

describe("with cluster-write-acks 1, appendfsync always, and one of two replicas frozen", () => {
  const FLAGS = {
    "cluster-write-acks": 1,
    appendonly: "yes",
    appendfsync: "always",
    "cluster-node-timeout": 2000,
    "repl-ping-replica-period": 1,
    // Longer than any test, so that only the node timeout can remove the frozen replica from the in-sync replicas.
    "repl-timeout": 600,
    // A master that waits for the frozen replica would delay the cleanup.
    "shutdown-timeout": 0,
  };
  const ELEMENTS = Array.from({ length: 100 }, (_, i) => String(i));

  interface Nodes {
    readonly shard: Shard;
    readonly master: number;
    readonly healthy: number;
    readonly frozen: number;
  }

  function scenario(name: string, body: (nodes: Nodes) => Promise<void>): void {
    test(name, async () => {
      const shard = await Shard.start(scope, { replicas: 2, voters: 2, flags: FLAGS });
      const [master, healthy, frozen] = shard.members as [number, number, number];
      shard.serverAt(frozen).child.kill("SIGSTOP");
      await shard.withLogs(() => body({ shard, master, healthy, frozen }));
    });
  }

  async function writeElements({ shard, master }: Nodes): Promise<void> {
    const client = await shard.serverAt(await shard.untilWritable([master])).connect();
    await client.mustAll(ELEMENTS.map((element) => ["RPUSH", LIST, element]));
  }

  /** Writes the elements, and returns as soon as the master flags the frozen replica as FAIL. */
  async function writeAndAwaitFail(nodes: Nodes): Promise<void> {
    await writeElements(nodes);
    await nodes.shard.untilFailed(nodes.frozen, nodes.master);
  }

  scenario("the outdated replica does not overwrite two nodes that have restarted", async (nodes) => {
    const { shard, master, healthy, frozen } = nodes;
    await must({ port: master }, "CONFIG", "SET", "repl-timeout", "3");
    const isDropped = async (): Promise<boolean> =>
      !Object.values(await info(master, "replication")).some((value) => value.includes(`port=${frozen},`));
    await eventually(isDropped, "the master drops the frozen replica");
    await must({ port: master }, "CONFIG", "SET", "repl-timeout", String(FLAGS["repl-timeout"]));
    await writeElements(nodes);
    await Promise.all([master, healthy].map((port) => shard.serverAt(port).stop("SIGKILL")));
    await Promise.all([master, healthy].map((port) => shard.restart(port)));
    shard.serverAt(frozen).child.kill("SIGCONT");
    await shard.untilHealthy();
    for (const port of shard.members) await shard.expectElements(port, ELEMENTS);
  });

  scenario("writes resume after the healthy replica's link has dropped", async (nodes) => {
    const { shard, master, healthy } = nodes;
    await writeAndAwaitFail(nodes);
    const countSyncs = async (): Promise<number> => {
      const stats = await info(master, "stats");
      return Number(stats["sync_full"]) + Number(stats["sync_partial_ok"]);
    };
    const before = await countSyncs();
    await must({ port: healthy }, "CLIENT", "KILL", "TYPE", "master");
    await eventually(async () => (await countSyncs()) > before, "the replica reconnects");
    await shard.expectElements(await shard.untilWritable([master]), ELEMENTS);
  });

  scenario(
    "the healthy replica replaces a dead master, and accepts writes once that node is back",
    async (nodes) => {
      const { shard, master, healthy } = nodes;
      await writeAndAwaitFail(nodes);
      await shard.serverAt(master).stop("SIGKILL");
      await eventually(() => isMasterAt(healthy), "the healthy replica is promoted");
      await shard.restart(master);
      await shard.expectElements(await shard.untilWritable([healthy]), ELEMENTS);
    },
  );

  scenario("writes resume after the master has crashed and restarted at once", async (nodes) => {
    const { shard, master, healthy } = nodes;
    await writeAndAwaitFail(nodes);
    await shard.serverAt(master).stop("SIGKILL");
    await shard.restart(master);
    await shard.expectElements(await shard.untilWritable([master, healthy]), ELEMENTS);
  });

  scenario("a planned failover promotes the healthy replica", async (nodes) => {
    const { shard, healthy } = nodes;
    await writeAndAwaitFail(nodes);
    await must({ port: healthy }, "CLUSTER", "FAILOVER");
    await eventually(() => isMasterAt(healthy), "the healthy replica is promoted");
    await shard.expectElements(await shard.untilWritable([healthy]), ELEMENTS);
  });
});

describe("the winner of a planned failover stalls in the fsync before its announcement", () => {
  const FAILOVER_TIMEOUT_MS = 1000;
  /** Longer than the failover's timeout, and than the master's write pause of twice that timeout. */
  const STALL_MS = 3 * FAILOVER_TIMEOUT_MS;
  const FLAGS: Flags = { "cluster-manual-failover-timeout": FAILOVER_TIMEOUT_MS, "shutdown-timeout": 0 };
  const starterOf = (index: number) => (index === 1 ? startStallable : startSlotmesh);

  // Without voters, the old master's vote decides. With voters, the replica can win without that vote.
  test.each([0, 2])("no acknowledged write is lost with %d other masters", async (voters) => {
    const shard = await Shard.start(scope, { replicas: 1, voters, flags: FLAGS, starterOf });
    const winner = shard.serverAt(shard.members[1]!);
    await shard.withLogs(async () => {
      const writer = new ListWriter(scope, LIST, shard.members);
      await writer.untilWritten(20);
      const stall = stallFsync(winner, /myself,master/);
      try {
        // On a busy machine, an attempt can time out before the election. The stall can delay the reply.
        const client = await winner.connect();
        const attempt = (): Promise<boolean> => {
          void client.ask("CLUSTER", "FAILOVER").catch(() => {});
          return eventually(stall.hasBegun, 3 * FAILOVER_TIMEOUT_MS);
        };
        await eventually(async () => stall.hasBegun() || attempt(), "the replica wins and stalls");
        await Bun.sleep(STALL_MS);
      } finally {
        stall.end();
      }
      await shard.untilHealthy();
      await writer.untilWritten(20);
      await writer.stop();
      await shard.expectElements(await shard.untilHealthy(), writer.acknowledged);
    });
  });

  test("no acknowledged write is lost if the master is shutting down", async () => {
    const flags = { ...FLAGS, "auto-failover-on-shutdown": "yes", "shutdown-timeout": 10 };
    const shard = await Shard.start(scope, { replicas: 1, voters: 2, flags, starterOf });
    const [master, winner] = [shard.serverAt(shard.members[0]!), shard.serverAt(shard.members[1]!)];
    await shard.withLogs(async () => {
      const writer = new ListWriter(scope, LIST, shard.members);
      await writer.untilWritten(20);
      const stall = stallFsync(winner, /myself,master/);
      try {
        master.child.kill("SIGTERM");
        await eventually(stall.hasBegun, "the replica wins and stalls");
        await Bun.sleep(STALL_MS);
      } finally {
        stall.end();
      }
      await master.child.exited;
      await writer.untilWritten(20);
      await writer.stop();
      await shard.expectElements(winner.port, writer.acknowledged);
    });
  });
});
