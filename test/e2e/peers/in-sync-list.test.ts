// Tests the in-sync list of a slotmesh master among Redis and Valkey nodes, which know nothing of it.
import { afterEach, describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { ask, type Client, must } from "../../support/client.ts";
import { info, untilReplicating } from "../../support/cluster.ts";
import { idAt, isMasterAt, Shard, type StartServer, untilReported } from "../../support/clusters/shard.ts";
import { hasPeer, type PeerName, startPeer } from "../../support/peers.ts";
import { variants } from "../../support/repetitions.ts";
import { type Flags, startRedis, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close());

const FLAGS = { "cluster-enabled": "yes", appendonly: "yes", "cluster-node-timeout": 3000 };
const DENIAL = "it is not in the in-sync list of its shard";

const peer =
  (name: PeerName): StartServer =>
  (serverScope, flags, options) =>
    startPeer(serverScope, name, { ...flags, "cluster-ping-interval": 200 }, options);

const FOREIGN: readonly (readonly [string, StartServer])[] = [
  ["Redis 7.0", startRedis7],
  ...(hasPeer("redis") ? [["Redis 8", peer("redis")] as const] : []),
  ...(hasPeer("valkey") ? [["Valkey", peer("valkey")] as const] : []),
];

/**
 * Runs `work` on a master, its replica and two further masters.
 * @param foreign the indexes of the nodes that `startForeign` starts, in that order
 */
async function withShard(
  startForeign: StartServer,
  foreign: readonly number[],
  work: (shard: Shard, master: number, replica: number) => Promise<void>,
): Promise<void> {
  const starterOf = (index: number): StartServer => (foreign.includes(index) ? startForeign : startSlotmesh);
  const shard = await Shard.start(scope, { replicas: 1, voters: 2, flags: FLAGS, starterOf });
  await shard.withLogs(() => work(shard, shard.ports[0]!, shard.ports[1]!));
}

async function timeWrite(client: Client): Promise<number> {
  const startedAtMs = performance.now();
  await client.must("INCR", "counter");
  return performance.now() - startedAtMs;
}

/** Kills the master, and restarts it once its replica has taken over. */
async function crashAndReplace(shard: Shard, master: number, replica: number): Promise<void> {
  await shard.append(master, 10);
  await shard.untilHealthy();
  await shard.crash(master);
  await shard.append(await shard.untilWritable([replica]), 10);
  await shard.restart(master);
  expect(await shard.expectAppended()).toBe(replica);
}

/** Kills the master after writes that its frozen replica has missed. */
async function crashAhead(shard: Shard, master: number, replica: number): Promise<void> {
  shard.serverAt(replica).child.kill("SIGSTOP");
  await must({ port: master }, "CLIENT", "KILL", "TYPE", "replica");
  await shard.append(master, 10);
  await shard.crash(master);
  shard.serverAt(replica).child.kill("SIGCONT");
}

/** Waits until the first voter has denied a foreign replica its vote. Then the master returns. */
async function expectDenied(shard: Shard, master: number, replica: number): Promise<void> {
  await shard.serverAt(shard.ports[2]!).child.waitForOutput(DENIAL, 60_000);
  expect(await isMasterAt(replica)).toBe(false);
  await shard.restart(master);
}

// No replica wins twice in a test: for two node timeouts, Redis would count the votes of its first election again.
describe.each(FOREIGN)("a %s replica", (_, startForeign) => {
  test("has each write before its reply, and takes over in a manual failover", () =>
    withShard(startForeign, [1], async (shard, master, replica) => {
      const writer = await shard.serverAt(master).connect();
      const reader = await shard.serverAt(replica).connect();
      await writer.ok("CONFIG", "SET", "appendfsync", "no");
      await reader.ok("READONLY");
      const durationsMs: number[] = [];
      for (let i = 0; i < 100; i++) {
        durationsMs.push(await timeWrite(writer));
        expect(await reader.ask("GET", "counter")).toBe(String(i + 1));
      }
      // Unless it is asked, the replica acknowledges once per second. A request at each tick would take 100 ms.
      expect(durationsMs.toSorted((a, b) => a - b)[10]).toBeLessThan(50);

      for (const port of [replica, master]) {
        await shard.append(await shard.untilHealthy(), 10);
        await shard.failOverTo(port);
        expect(await shard.expectAppended()).toBe(port);
      }
    }));

  test("replaces a crashed master only while it is listed", () =>
    withShard(startForeign, [1], async (shard, master, replica) => {
      await crashAhead(shard, master, replica);
      await expectDenied(shard, master, replica);
      expect(await shard.expectAppended()).toBe(master);
      await crashAndReplace(shard, master, replica);
    }));
});

describe.each(variants(FOREIGN, 0))(
  "a master restarts before a %s replica notices its crash",
  (_, startForeign) => {
    test("and resumes with its AOF", () =>
      withShard(startForeign, [1], async (shard, master) => {
        await shard.append(master, 10);
        await shard.crash(master);
        await shard.restart(master);
        await shard.expectAppended();
      }));

    test("and yields if it has lost its AOF", () =>
      withShard(startForeign, [1], async (shard, master, replica) => {
        await shard.append(master, 10);
        await shard.untilHealthy();
        await shard.crash(master);
        rmSync(join(shard.serverAt(master).dir, "appendonlydir"), { recursive: true });
        await shard.restart(master);
        expect(await shard.expectAppended()).toBe(replica);
      }));
  },
);

test("a write that a replica would skip is refused, or the replica leaves the list", () =>
  withShard(startRedis7, [1], async (shard, master, replica) => {
    const write = ["JSON.SET", "doc", "$", "[1]"];
    expect(await ask({ port: master }, ...write)).toStartWith("-NOREPLICAS");
    await must({ port: master }, "CONFIG", "SET", "repl-check-commands", "no");
    await must({ port: master }, ...write);
    expect((await info(master, "replication"))["in_sync_nodes"]).toBe(await idAt(master));
    await shard.crash(master);
    await expectDenied(shard, master, replica);
    await shard.untilWritable([master]);
    expect(await must({ port: master }, "JSON.GET", "doc")).toBe("[1]");
  }));

test("a reader of the stream is neither listed nor waited for", async () => {
  const flags: Flags = { "cluster-node-timeout": 60_000 };
  const shard = await Shard.start(scope, { replicas: 1, voters: 0, flags });
  const [master, replica] = shard.ports as [number, number];
  const reader = await startRedis(scope, { replicaof: `127.0.0.1 ${master}` });
  await untilReplicating([reader.port]);
  const client = await shard.serverAt(master).connect();
  const durationsMs: number[] = [];
  for (let round = 0; round < 3; round++) {
    await client.ok("SET", "a", round);
    expect(await client.must("WAIT", 2, 0)).toBe(2);
    reader.child.kill("SIGSTOP");
    durationsMs.push(await timeWrite(client));
    reader.child.kill("SIGCONT");
  }
  expect(Math.min(...durationsMs)).toBeLessThan(500); // a frozen replica delays a write by a second
  await untilReported(master, { in_sync_nodes: `${await idAt(master)} ${await idAt(replica)}` });
});

describe.each(variants(FOREIGN, FOREIGN.length - 1))("among %s masters", (_, startForeign) => {
  test("the list binds while they are a minority", () =>
    withShard(startForeign, [3], async (shard, master, replica) => {
      await untilReported(master, { in_sync_rules: "slotmesh" });
      const masterId = await idAt(master);
      await crashAhead(shard, master, replica);
      await untilReported(replica, { role: "slave", in_sync_waiting_for: masterId });
      await shard.restart(master);
      expect(await shard.expectAppended()).toBe(master);
      await crashAndReplace(shard, master, replica);
      await crashAndReplace(shard, replica, master);
    }));

  test("a minority cannot elect its own outdated replica", () =>
    withShard(startForeign, [1, 3], async (shard, master, replica) => {
      await crashAhead(shard, master, replica);
      await expectDenied(shard, master, replica);
      expect(await shard.expectAppended()).toBe(master);
      await crashAndReplace(shard, master, replica);
    }));

  test("Redis's rules apply while they are the majority", () =>
    withShard(startForeign, [2, 3], async (shard, master, replica) => {
      await untilReported(master, { in_sync_rules: "redis" });
      await crashAndReplace(shard, master, replica);
      await shard.failOverTo(master);
      expect(await shard.expectAppended()).toBe(master);
    }));
});
