// Tests standalone replication with REPLICAOF between slotmesh ("ours") and redis-server ("theirs"), in both
// directions and between two slotmesh servers. Replicas are compared with their master key by key, including
// expiry times.
import { afterEach, describe, expect, test } from "bun:test";
import { connect } from "node:net";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { startFakeMaster } from "../../support/replication/fakemaster.ts";
import { DEFAULT_WAIT_MS, eventually } from "../../support/eventually.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import {
  contents,
  attachReplica,
  replicationInfo,
  untilCaughtUp,
  untilLinked,
} from "../../support/replication/replication.ts";
import { SOCKET_RUNTIMES } from "../../support/install/runtimes.ts";
import { type Flags, type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close());

type Kind = "ours" | "theirs";
const STANDALONE: Flags = { "cluster-enabled": "no" };
/** Number of keys on the master before a full sync. */
const KEY_COUNT = repetitions(1500, 15_000);
/** Number of keys written at a time during a full sync. */
const BATCH = repetitions(50, 500);

function start(kind: Kind, flags: Flags = {}): Promise<Server> {
  // By default, redis-server waits five seconds for more replicas before it starts a full sync.
  if (kind === "theirs") return startRedis7(scope, { "repl-diskless-sync-delay": 0, ...flags });
  return startSlotmesh(scope, { ...STANDALONE, ...flags });
}

/** Fills a server with varied strings: numeric, short, compressible and binary, with and without a TTL. */
async function fill(client: Client, count: number, from = 0): Promise<void> {
  const expireAtMs = Date.now() + 3_600_000;
  for (let at = from; at < from + count; at += 1000) {
    const requests: (string | number | Uint8Array)[][] = [];
    for (let i = at; i < Math.min(at + 1000, from + count); i++) {
      const key = `key:${i}`;
      const value = [
        String(i * 7919),
        `v${i}`,
        `${i} and on `.repeat(20),
        Buffer.from([0, 255, 13, 10, i & 255]),
      ][i % 4];
      if (i % 3 === 0) requests.push(["SET", key, value as string, "PXAT", expireAtMs + i]);
      else requests.push(["SET", key, value as string]);
    }
    await client.mustAll(requests);
  }
}

async function expectSame(master: Client, replica: Client): Promise<void> {
  await untilCaughtUp(master, replica);
  const [expected, found] = [await contents(master), await contents(replica)];
  expect(found.length).toBe(expected.length);
  expect(found).toEqual(expected);
}

describe.each(
  variants<[Kind, Kind]>(
    [
      ["ours", "theirs"],
      ["theirs", "ours"],
      ["ours", "ours"],
    ],
    0,
    1,
  ),
)("master: %s, replica: %s", (masterKind, replicaKind) => {
  test("full-syncs under writes, streams commands, and does a partial resync after a disconnect", async () => {
    const [masterServer, replicaServer] = [await start(masterKind), await start(replicaKind)];
    const master = await masterServer.connect();
    await fill(master, KEY_COUNT);
    await master.must("SET", "long", "x".repeat(repetitions(300_000, 3_000_000)));
    await master.must("SELECT", 3);
    await master.must("SET", "elsewhere", "here");
    await master.must("SELECT", 0);
    // The full sync must delete the replica's existing keys.
    const before = await replicaServer.connect();
    await before.ok("SET", "mine", "gone soon");

    const replica = await replicaServer.connect();
    await replica.ok("REPLICAOF", "127.0.0.1", masterServer.port);
    let written = 0;
    let isLinked = false;
    while (!isLinked) {
      await fill(master, BATCH, (KEY_COUNT * 2) / 3 + written);
      await master.mustAll([
        ["INCR", "counter"],
        ["APPEND", "tail", `${written};`],
        ["DEL", `key:${written}`],
      ]);
      written += BATCH;
      isLinked = (await replicationInfo(replica)).get("master_link_status") === "up";
    }
    await expectSame(master, replica);
    for (const database of [4, 6, 7]) {
      await master.ok("SELECT", database);
      await replica.ok("SELECT", database);
      await expectSame(master, replica);
    }
    await master.ok("SELECT", 0);
    await replica.must("SELECT", 3);
    expect(await replica.ask("GET", "elsewhere")).toBe("here");
    await replica.must("SELECT", 0);
    expect(await replica.ask("SET", "a", "b")).toBe("-READONLY You can't write against a read only replica.");

    // Expirations, rewritten commands and writes to other databases are replicated too.
    await master.mustAll([
      ["SET", "brief", "x", "PX", 60],
      ["SETEX", "hour", 3600, "x"],
      ["GETDEL", "counter"],
      ["GETEX", "hour", "PERSIST"],
      ["INCRBYFLOAT", "float", "1.5"],
      ["EXPIRE", "long", 1000],
      ["SELECT", 5],
      ["SET", "five", "5"],
      ["COPY", "five", "copied", "DB", 0],
      ["SELECT", 0],
    ]);
    await eventually(async () => (await master.ask("GET", "brief")) === null, "the key expires");
    await master.must("SET", "after", "expiry");
    await expectSame(master, replica);

    // Break the link. The replica must reconnect with a partial resync and miss no write.
    await fill(master, 2 * BATCH, 100_000);
    await untilCaughtUp(master, replica);
    expect(await master.ask("CLIENT", "KILL", "TYPE", "replica")).toBe(1);
    await fill(master, 2 * BATCH, 101_000);
    await untilLinked(replica);
    await expectSame(master, replica);
    const stats = await master.text("INFO", "stats");
    expect(stats).toContain("sync_full:1\r\n");
    expect(stats).toContain("sync_partial_ok:1\r\n");
    expect(await master.ask("WAIT", 1, DEFAULT_WAIT_MS)).toBe(1);
  });
});

test("a chain of slotmesh and redis-server replicas forwards the stream exactly, and a middle node can be promoted", async () => {
  const servers = [await start("ours"), await start("ours"), await start("theirs"), await start("ours")];
  const top = await (servers[0] as Server).connect();
  await fill(top, 4 * BATCH);
  const clients = [top];
  for (let i = 1; i < servers.length; i++) {
    clients.push(await attachReplica(servers[i] as Server, servers[i - 1] as Server));
  }
  await fill(top, 4 * BATCH, 4 * BATCH);
  await top.ok("SET", "last", "word");
  for (const replica of clients.slice(1)) {
    await eventually(async () => (await replica.ask("GET", "last")) === "word", "the write is replicated");
    await expectSame(top, replica);
  }
  const fieldOfAll = (field: string): Promise<(string | undefined)[]> =>
    Promise.all(clients.map(async (client) => (await replicationInfo(client)).get(field)));
  const ids = await fieldOfAll("master_replid");
  expect(new Set(ids).size).toBe(1);
  // Poll, because a replication PING may be in flight.
  const haveSameOffset = async (): Promise<boolean> =>
    new Set(await fieldOfAll("master_repl_offset")).size === 1;
  await eventually(haveSameOffset, "all nodes have the same replication offset");

  const promoted = clients[1] as Client;
  await promoted.ok("REPLICAOF", "NO", "ONE");
  expect((await replicationInfo(promoted)).get("master_replid2")).toBe(ids[0] as string);
  await promoted.ok("SET", "after", "promotion");
  for (const replica of clients.slice(2)) {
    await eventually(
      async () => (await replica.ask("GET", "after")) === "promotion",
      "the write is replicated",
    );
    await expectSame(promoted, replica);
  }
});

test("with replica-serve-stale-data no, a disconnected replica replies -MASTERDOWN until it is promoted", async () => {
  const [masterServer, replicaServer] = [
    await start("ours"),
    await start("ours", { "replica-serve-stale-data": "no" }),
  ];
  const master = await masterServer.connect();
  await master.ok("SET", "a", "1");
  const replica = await attachReplica(replicaServer, masterServer);
  await untilCaughtUp(master, replica);
  expect(await replica.ask("GET", "a")).toBe("1");
  await masterServer.stop("SIGKILL");
  const down = "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
  await eventually(async () => (await replica.ask("GET", "a")) === down, "MASTERDOWN");
  expect(((await replica.ask("ROLE")) as string[]).slice(0, 3)).toEqual([
    "slave",
    "127.0.0.1",
    masterServer.port,
  ] as never);
  await replica.ok("REPLICAOF", "NO", "ONE");
  expect(await replica.ask("GET", "a")).toBe("1");
});

test("min-replicas-to-write and WAIT count the connected replicas", async () => {
  const [masterServer, replicaServer] = [
    await start("ours", { "min-replicas-to-write": 1 }),
    await start("theirs"),
  ];
  const master = await masterServer.connect();
  expect(await master.ask("SET", "a", "1")).toBe("-NOREPLICAS Not enough good replicas to write.");
  const replica = await attachReplica(replicaServer, masterServer);
  await eventually(async () => (await master.ask("SET", "a", "1")) === "OK", "the master accepts writes");
  expect(await master.ask("WAIT", 1, DEFAULT_WAIT_MS)).toBe(1);
  expect(await master.ask("WAIT", 2, 50)).toBe(1);
  // WAIT without a timeout returns once enough replicas exist, or fails if the master becomes a replica.
  const other = await start("ours");
  const waitForTwo = master.ask("WAIT", 2, 0);
  const second = await attachReplica(other, masterServer);
  expect(await waitForTwo).toBe(2);
  const waiter = await masterServer.connect();
  const waitForThree = waiter.ask("WAIT", 3, 0);
  const isBlocked = async (): Promise<boolean> =>
    (await master.text("INFO", "clients")).includes("blocked_clients:1\r");
  await eventually(isBlocked, "WAIT is blocked");
  await second.ok("REPLICAOF", "NO", "ONE");
  await replica.ok("REPLICAOF", "NO", "ONE");
  await master.ok("REPLICAOF", "127.0.0.1", other.port);
  expect(String(await waitForThree)).toStartWith(
    "-UNBLOCKED force unblock from blocking operation, instance state changed",
  );
  await master.ok("REPLICAOF", "NO", "ONE");
  await eventually(
    async () => (await master.ask("SET", "a", "2")) === "-NOREPLICAS Not enough good replicas to write.",
    "the master rejects writes again",
  );
});

test("a replica authenticates to its master with masterauth", async () => {
  const masterServer = await startRedis7(scope, { "repl-diskless-sync-delay": 0 }, { password: "secret" });
  const master = await masterServer.connect();
  await master.ok("SET", "a", "1");
  const replicaServer = await start("ours", { masterauth: "secret" });
  const replica = await attachReplica(replicaServer, masterServer);
  expect(await replica.ask("GET", "a")).toBe("1");
});

test.each(variants(SOCKET_RUNTIMES, 0))(
  "under %s, a replica that does not read is disconnected at its output buffer limit, and the next replica syncs",
  async (runtime) => {
    const server = await startSlotmesh(
      scope,
      { ...STANDALONE, "client-output-buffer-limit": "replica 8mb 0 0" },
      { runtime },
    );
    const master = await server.connect();
    await fill(master, 2 * BATCH);
    const dropped = Promise.withResolvers<void>();
    const socket = connect(server.port, "127.0.0.1");
    scope.defer(() => void socket.destroy());
    socket.once("close", () => dropped.resolve());
    socket.write("REPLCONF capa eof\r\nPSYNC ? -1\r\n");
    await eventually(
      async () => (await replicationInfo(master)).get("connected_slaves") === "1",
      "the connection is registered as a replica",
    );
    socket.pause();
    const value = "x".repeat(100_000);
    for (let i = 0; i < 300; i++) await master.ok("SET", "big", value);
    await eventually(
      async () => (await replicationInfo(master)).get("connected_slaves") === "0",
      "the replica that does not read is disconnected",
    );
    socket.resume();
    await dropped.promise;
    const replica = await attachReplica(await start("theirs"), server);
    await expectSame(master, replica);
  },
  120_000,
);

test("an unknown command in the replication stream breaks the link and is logged", async () => {
  const id = "6".repeat(40);
  const rdb = Buffer.concat([Buffer.from("REDIS0010\xff", "latin1"), Buffer.alloc(8)]);
  const master = await startFakeMaster(scope, (socket) => {
    socket.write(`+FULLRESYNC ${id} 100\r\n$${rdb.length}\r\n`);
    socket.write(Buffer.concat([rdb, Buffer.from("*2\r\n$9\r\nMYMODULE1\r\n$1\r\nk\r\n")]));
  });
  const server = await start("ours");
  const replica = await server.connect();
  await replica.ok("REPLICAOF", "127.0.0.1", master.port);
  await eventually(
    () => server.child.output.includes("the unknown command 'MYMODULE1'"),
    "the reason is logged",
  );
});

test("a replica keeps its data if an RDB transfer is truncated or corrupt", async () => {
  const id = "5".repeat(40);
  const rdb = Buffer.from(`REDIS0010\xfe\0\0\x03new\x01n\xff`, "latin1");
  const valid = Buffer.concat([rdb, Buffer.alloc(8)]);
  const damaged = Buffer.concat([rdb, Buffer.alloc(8, 1)]);
  const oldDataChecked = Promise.withResolvers<void>();
  const master = await startFakeMaster(scope, (socket, attempt) => {
    socket.write(`+FULLRESYNC ${id} 100\r\n$${valid.length}\r\n`);
    if (attempt === 0) socket.end(valid.subarray(0, 15));
    else if (attempt === 1) socket.write(damaged);
    // The third RDB is valid. One complete and one partial command follow in the same write.
    else
      void oldDataChecked.promise.then(() =>
        socket.write(
          Buffer.concat([valid, Buffer.from("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*3\r\n$3\r\nSE")]),
        ),
      );
  });
  const server = await start("ours", { "replica-serve-stale-data": "yes" });
  const replica = await server.connect();
  await replica.ok("SET", "old", "o");
  await replica.ok("REPLICAOF", "127.0.0.1", master.port);
  await eventually(() => master.psyncRequests.length >= 2, "the replica reconnects");
  expect(await replica.ask("GET", "old")).toBe("o");
  oldDataChecked.resolve();
  await eventually(async () => (await replica.ask("GET", "k")) === "v", "the third full sync has succeeded");
  expect(await replica.ask("MGET", "old", "new")).toEqual([null, "n"]);
  // The replication offset counts only complete commands.
  const offset = 100 + "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n".length;
  expect((await replicationInfo(replica)).get("slave_repl_offset")).toBe(String(offset));
  expect(master.psyncRequests.slice(1).map((line) => line.split(" ")[1] === id)).toEqual([false, false]);
  await replica.must("REPLICAOF", "NO", "ONE");
  expect((await replicationInfo(replica)).get("master_replid2")).toBe(id);
});
