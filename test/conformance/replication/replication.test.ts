// Compares the replies of REPLCONF, PSYNC, REPLICAOF, ROLE, WAIT and INFO replication with redis-server's.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { replicationInfo, untilLinked } from "../../support/replication/replication.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();
let redisServer: Server;
let subjectServer: Server;
let redis: Client;
let subject: Client;

beforeAll(async () => {
  const flags = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
  redisServer = await startRedis(scope, flags);
  subjectServer = await startSubject(scope, flags);
  redis = await redisServer.connect();
  subject = await subjectServer.connect();
}, 60_000);

async function expectEqual(...request: (string | number)[]): Promise<string> {
  const [expected, found] = await Promise.all([redis.reply(...request), subject.reply(...request)]);
  expect({ request, reply: found.raw.toString() }).toEqual({ request, reply: expected.raw.toString() });
  return expected.raw.toString();
}

describe("a master without replicas", () => {
  const requests: (string | number)[][] = [
    ["ROLE"],
    ["ROLE", "x"],
    ["REPLCONF"],
    ["REPLCONF", "a"],
    ["REPLCONF", "foo", "bar"],
    ["REPLCONF", "listening-port", "abc"],
    ["REPLCONF", "LISTENING-PORT", 7000, "capa", "eof"],
    ["REPLCONF", "listening-port", 7000, "capa"],
    ["REPLCONF", "ip-address", "x".repeat(255)],
    ["REPLCONF", "ip-address", "x".repeat(256)],
    ["REPLCONF", "capa", "anything"],
    ["REPLCONF", "rdb-only", 2],
    ["REPLCONF", "rdb-only", "x"],
    ["REPLCONF", "rdb-only", 0],
    ["REPLCONF", "rdb-filter-only", "keys"],
    ["REPLCONF", "rdb-filter-only", "functions"],
    ["PSYNC", "x"],
    ["PSYNC", "?", "x"],
    ["SYNC", "x"],
    ["REPLICAOF", "a"],
    ["REPLICAOF", "127.0.0.1", "x"],
    ["REPLICAOF", "127.0.0.1", -1],
    ["REPLICAOF", "127.0.0.1", 65536],
    ["REPLICAOF", "no", "one"],
    ["SLAVEOF", "NO", "ONE"],
    ["WAIT", 0, 0],
    ["WAIT", -1, 0],
    ["WAIT", "x", 0],
    ["WAIT", 1, "x"],
    ["WAIT", 1, -1],
    ["WAIT", 1, 20],
    ["WAIT", "99999999999999999999", 1],
    ["WAIT", 1],
  ];
  test.each(requests.map((request) => [request.map(String).join(" ").slice(0, 40), request] as const))(
    "%s",
    async (_, request) => {
      await expectEqual(...request);
    },
  );

  test("INFO replication has the same fields", async () => {
    const lines = async (client: Client): Promise<string[]> => [...(await replicationInfo(client)).keys()];
    expect(await lines(subject)).toEqual(await lines(redis));
  });
});

test("slotmesh and redis-server report the same state as replicas of one master, and after losing it", async () => {
  // Disable periodic PINGs: one could reach the replicas at different times and make their offsets differ.
  const masterServer = await startRedis(scope, {
    "repl-diskless-sync-delay": 0,
    "repl-ping-replica-period": 3600,
  });
  const master = await masterServer.connect();
  await master.ok("SET", "a", "1");
  await expectEqual("REPLICAOF", "127.0.0.1", masterServer.port);
  await expectEqual("REPLICAOF", "127.0.0.1", masterServer.port);
  for (const client of [redis, subject]) {
    await eventually(
      async () => (await replicationInfo(client)).get("master_link_status") === "up",
      "the link is up",
    );
  }
  await eventually(
    async () => (await master.text("INFO", "replication")).match(/^slave\d:.*state=online/gm)?.length === 2,
    "the master lists both replicas as online",
  );
  /** Leaves out the times, and the field about I/O threads, which slotmesh lacks. */
  const info = async (client: Client): Promise<Record<string, string>> =>
    Object.fromEntries(
      [...(await replicationInfo(client))]
        .filter(([name]) => name !== "master_client_io_thread")
        .map(([name, value]) => [name, /_seconds|_time_sec$/.test(name) ? "" : value]),
    );
  await master.ok("SET", "a", "2");
  const written = (await replicationInfo(master)).get("master_repl_offset");
  await eventually(async () => {
    const [one, other] = [await info(redis), await info(subject)];
    expect(other).toEqual(one);
    expect(one["slave_repl_offset"]).toBe(written);
    return true;
  }, "both replicas report the same INFO replication");
  await expectEqual("ROLE");
  await expectEqual("SET", "a", "3");
  await expectEqual("WAIT", 1, 1);
  await expectEqual("GET", "a");

  // Kill the master. Compare the replicas while the link is down, after promotion, and with an unreachable
  // new master.
  await masterServer.stop("SIGKILL");
  for (const client of [redis, subject]) {
    await eventually(
      async () => (await replicationInfo(client)).get("master_link_status") === "down",
      "the link is down",
    );
  }
  const names = async (client: Client): Promise<string[]> => Object.keys(await info(client)).toSorted();
  expect(await names(subject)).toEqual(await names(redis));
  await expectEqual("PSYNC", "?", -1);
  await expectEqual("REPLICAOF", "NO", "ONE");
  const [one, other] = [await replicationInfo(redis), await replicationInfo(subject)];
  for (const name of [
    "role",
    "master_replid2",
    "second_repl_offset",
    "master_repl_offset",
    "repl_backlog_active",
  ]) {
    expect({ name, value: other.get(name) }).toEqual({ name, value: one.get(name) });
  }
  await expectEqual("SET", "a", "4");
  await expectEqual("REPLICAOF", "127.0.0.1", await freePort());
  await expectEqual("GET", "a");
  await expectEqual("REPLICAOF", "NO", "ONE");
}, 90_000);

test("a writable replica expires the keys that its own clients wrote, and keeps the other keys", async () => {
  const master = await startRedis(scope);
  const client = await master.connect();
  const found = [];
  for (const start of [startRedis, startSubject]) {
    const replica = await start(scope, {
      "cluster-enabled": "no",
      "replica-read-only": "no",
      replicaof: `127.0.0.1 ${master.port}`,
    });
    const writer = await replica.connect();
    const hasExpired = async (): Promise<boolean> =>
      (await writer.text("INFO", "stats")).includes("\r\nexpired_keys:1\r\n");
    await untilLinked(writer);
    await client.ok("SET", "theirs", 1, "PX", 100_000);
    await writer.ok("SET", "own", 1, "PX", 1);
    await writer.ok("SET", "longer", 1, "PX", 100_000);
    await writer.ok("SET", "for ever", 1);
    await eventually(hasExpired, "the locally written key expires");
    await eventually(
      async () => (await writer.ask("EXISTS", "theirs")) === 1,
      "the master's key is replicated",
    );
    found.push(await writer.ask("DBSIZE"));
  }
  expect(found).toEqual([3, 3]);
}, 60_000);

test("ROLE reports handshake while the replica waits for the PSYNC reply", async () => {
  const master = await startRedis(scope, { "repl-diskless-sync-delay": 1000 });
  for (const start of [startRedis, startSubject]) {
    const replica = await start(scope, { "cluster-enabled": "no" });
    const client = await replica.connect();
    await client.ok("REPLICAOF", "127.0.0.1", master.port);
    const state = async (): Promise<unknown> => ((await client.ask("ROLE")) as unknown[])[3];
    await eventually(async () => (await state()) === "handshake", "ROLE reports handshake");
  }
}, 60_000);
