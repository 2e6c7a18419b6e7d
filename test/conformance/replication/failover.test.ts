// Tests the FAILOVER command, with which a master and its replica swap roles. Each test runs with two
// slotmesh servers, or with one slotmesh server and one redis-server in either role.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { variants } from "../../support/repetitions.ts";
import {
  attachReplica,
  replicationInfo,
  untilCaughtUp,
  untilLinked,
} from "../../support/replication/replication.ts";
import { type Server, startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const FLAGS = { "repl-diskless-sync-delay": 0 };

type Start = () => Promise<Server>;
const redis: Start = () => startRedis(scope, FLAGS);
const ours: Start = () => startSlotmesh(scope, { ...FLAGS, "cluster-enabled": "no" });

interface Pair {
  readonly servers: readonly [Server, Server];
  readonly master: Client;
  readonly replica: Client;
}

async function pair(startMaster: Start, startReplica: Start): Promise<Pair> {
  const servers = await Promise.all([startMaster(), startReplica()] as const);
  const master = await servers[0].connect();
  await master.ok("SET", "before", "1");
  const replica = await attachReplica(servers[1], servers[0]);
  const isOnline = async (): Promise<boolean> =>
    (await master.text("INFO", "replication")).includes("state=online");
  await eventually(isOnline, "the master reports the replica as online");
  return { servers, master, replica };
}

async function until(client: Client, state: string): Promise<void> {
  await eventually(
    async () => (await replicationInfo(client)).get("master_failover_state") === state,
    `master_failover_state is ${state}`,
  );
}

/**
 * Checks that the roles are swapped: the former replica accepts writes and replicates them to the former
 * master.
 */
async function expectRolesSwapped({ master, replica }: Pair): Promise<void> {
  await untilLinked(master);
  expect((await replicationInfo(replica)).get("role")).toBe("master");
  await replica.ok("SET", "after", "1");
  await untilCaughtUp(replica, master);
  expect(await master.ask("GET", "after")).toBe("1");
}

test("invalid FAILOVER requests are rejected with Redis's errors", async () => {
  const [theirs, mine] = await Promise.all([pair(redis, redis), pair(ours, ours)]);
  const expectEqual = async (role: "master" | "replica", ...request: (string | number)[]): Promise<void> => {
    const replies = await Promise.all([theirs, mine].map((servers) => servers[role].reply(...request)));
    const [expected, found] = replies.map(({ raw }) => raw.toString());
    expect({ request, reply: found }).toEqual({ request, reply: expected! });
  };
  const requests = `ABORT; ABORT ABORT; TO; TO a; TO a b; TO a 1; TO a 1 TO a 1; FORCE; FORCE FORCE; FORCE TIMEOUT 10
    TIMEOUT; TIMEOUT x; TIMEOUT 0; TIMEOUT -1; TIMEOUT 1 TIMEOUT 1; TO a 1 FORCE; TO a 1 FORCE TIMEOUT 5; now`;
  for (const request of requests.split(/;|\n/)) {
    await expectEqual("master", "FAILOVER", ...request.trim().split(" "));
  }
  await expectEqual("replica", "FAILOVER");
  await expectEqual("master", "PSYNC", "a".repeat(40), 1, "FAILOVER");
  await expectEqual("replica", "PSYNC", "a".repeat(40), 1, "FAILOVER");
  for (const { servers } of [theirs, mine]) servers[1].child.kill("SIGSTOP");
  await expectEqual("master", "SET", "unheard", "1");
  await expectEqual("master", "FAILOVER");
  await expectEqual("master", "FAILOVER");
  await expectEqual("master", "REPLICAOF", "NO", "ONE");
  await expectEqual("master", "PSYNC", "?", -1);
  await expectEqual("master", "GET", "unheard");
  await expectEqual("master", "FAILOVER", "ABORT");
  await expectEqual("master", "SET", "heard", "1");
  for (const { servers } of [theirs, mine]) servers[1].child.kill("SIGCONT");
});

const pairings = [
  ["slotmesh", ours, "slotmesh", ours],
  ["slotmesh", ours, "redis-server", redis],
  ["redis-server", redis, "slotmesh", ours],
] as const;

describe.each(variants(pairings, 1, 2))("%s master with a %s replica", (_, startMaster, __, startReplica) => {
  test("FAILOVER swaps the roles under load without losing an acknowledged write", async () => {
    const servers = await pair(startMaster, startReplica);
    const writer = await servers.servers[0].connect();
    let acknowledged = 0;
    const load = (async () => {
      for (;;) {
        const reply = await writer.reply("INCR", "count");
        if (reply.raw.toString().startsWith("-")) return reply.raw.toString();
        acknowledged++;
      }
    })();
    await eventually(() => acknowledged > 100, "more than 100 writes are acknowledged");
    await servers.master.ok("FAILOVER", "TO", "127.0.0.1", servers.servers[1].port, "TIMEOUT", 20_000);
    expect(await load).toStartWith("-READONLY");
    await until(servers.master, "no-failover");
    await expectRolesSwapped(servers);
    expect(await servers.replica.ask("GET", "count")).toBe(String(acknowledged));
    // The former master continued with a partial resync.
    expect(await servers.replica.text("INFO", "stats")).toContain("sync_partial_ok:1\r\n");
  });

  test("FAILOVER to an unresponsive replica is aborted after TIMEOUT, unless FORCE is given", async () => {
    const servers = await pair(startMaster, startReplica);
    const { port, child } = servers.servers[1];
    child.kill("SIGSTOP");
    await servers.master.ok("SET", "unheard", "1");
    await servers.master.ok("FAILOVER", "TIMEOUT", 100);
    await until(servers.master, "no-failover");
    expect((await replicationInfo(servers.master)).get("role")).toBe("master");
    await servers.master.ok("SET", "unheard", "2");
    await servers.master.ok("FAILOVER", "TO", "127.0.0.1", port, "FORCE", "TIMEOUT", 100);
    await until(servers.master, "failover-in-progress");
    expect((await replicationInfo(servers.master)).get("role")).toBe("slave");
    child.kill("SIGCONT");
    await until(servers.master, "no-failover");
    await expectRolesSwapped(servers);
  });
});
