// Tests `cluster-write-acks` with real processes. With this setting, a master buffers its replies until
// enough replicas have acknowledged the writes. The tests cover which replies are buffered, and what happens
// to these replies when the replica or the master fails.
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { fileScope, Scope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { info, untilAgreed, untilOk, untilReplicating } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { tagsFor } from "../support/load/slots.ts";
import { type Server, startSlotmesh, startRedis } from "../support/servers.ts";
import { isInProgress, slotMigrations, untilMigrationEnds } from "../support/atomic-migration.ts";

const LIMIT_MS = 20_000;
const NO_REPLICAS = "-NOREPLICAS Not enough good replicas to write.";

/**
 * A Lua busy loop to insert between slow `redis.call`s. A long script yields to the node after a fixed number
 * of Lua instructions, however long they take. A loop that contains only slow calls would therefore stall the
 * node for a second.
 */
const SPIN = "for i = 1, 10000 do end";

let scope: Scope;
let master: Server;
let replica: Server;

const FLAGS = { "cluster-write-acks": 1, "repl-diskless-sync-delay": 0, "cluster-node-timeout": 1000 };

/** Starts a cluster of two nodes: a master with all slots, and the node that will become its replica. */
async function start(flags: Record<string, string | number>): Promise<void> {
  scope = new Scope();
  const all = { ...FLAGS, ...flags };
  [master, replica] = await Promise.all([startSlotmesh(scope, all), startSlotmesh(scope, all)]);
  const client = await master.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await client.ok("CLUSTER", "MEET", "127.0.0.1", replica.port);
  await untilAgreed([master.port, replica.port]);
}

async function startReplication(): Promise<void> {
  const client = await replica.connect();
  await client.ok("CLUSTER", "REPLICATE", await (await master.connect()).text("CLUSTER", "MYID"));
  await untilWritable();
}

/** Gives each test of the current group a new master with an attached replica. */
function useMasterWithReplica(flags: Record<string, string | number>): void {
  beforeEach(async () => {
    await start(flags);
    await startReplication();
  });
  afterEach(() => scope.close());
}

async function untilWritable(): Promise<void> {
  await untilOk([master.port, replica.port]);
  const client = await master.connect();
  await eventually(
    async () => (await client.ask("SET", "x", "1")) === "OK",
    LIMIT_MS,
    "the master accepts writes",
  );
}

/** Runs `work` while the replica is stopped with SIGSTOP. */
async function whileStopped<T>(work: () => Promise<T>): Promise<T> {
  replica.child.kill("SIGSTOP");
  try {
    return await work();
  } finally {
    replica.child.kill("SIGCONT");
  }
}

/** Returns true if `reply` has arrived after 20 PING round trips on another connection. */
async function hasArrived(reply: Promise<unknown>): Promise<boolean> {
  const client = await master.connect();
  for (let i = 0; i < 20; i++) await client.ask("PING");
  return Promise.race([reply.then(() => true), Promise.resolve(false)]);
}

describe.each([{}, { appendonly: "yes", appendfsync: "always" }])("with %p", (flags) => {
  beforeAll(() => start({ ...flags, "cluster-node-timeout": 15_000 }));
  afterAll(() => scope.close());

  test("a master without a replica rejects writes and serves reads", async () => {
    const client = await master.connect();
    expect(await client.ask("SET", "a", "1")).toBe(NO_REPLICAS);
    expect(await client.ask("GET", "a")).toBeNull();
    await startReplication();
  });

  test("the reply to a write is sent only after the replica has the write", async () => {
    const client = await master.connect();
    const reader = await replica.connect();
    await reader.ok("READONLY");
    for (let i = 0; i < 100; i++) {
      await client.ok("SET", "a", i);
      expect(await reader.ask("GET", "a")).toBe(String(i));
    }
  });

  test("replies that may reveal an unacknowledged write are buffered in order, and other replies are not", async () => {
    const [writer, reader, popper, other] = await Promise.all([1, 2, 3, 4].map(() => master.connect()));
    await writer!.ok("SET", "a", "old");
    const popped = popper!.ask("BLPOP", "list", 0);
    await eventually(async () => (await info(master.port, "clients"))["blocked_clients"] === "1", LIMIT_MS);
    const waiting = await whileStopped(async () => {
      const all = Promise.all([
        writer!.pipeline([
          ["SET", "a", "new"],
          ["PING"],
          ["MULTI"],
          ["RPUSH", "list", "x"],
          ["EXEC"],
          ["GET", "a"],
        ]),
        popped,
      ]);
      expect(await hasArrived(all)).toBe(false);
      const read = reader!.ask("GET", "a");
      expect(await hasArrived(read)).toBe(false);
      expect(await other!.text("CLUSTER", "INFO")).toContain("cluster_state:ok");
      return { all, read };
    });
    const [replies, pair] = await waiting.all;
    expect(replies.map(({ raw }) => raw.toString())).toEqual([
      "+OK\r\n",
      "+PONG\r\n",
      "+OK\r\n",
      "+QUEUED\r\n",
      "*1\r\n:1\r\n",
      "$3\r\nnew\r\n",
    ]);
    expect(pair).toEqual(["list", "x"]);
    expect(await waiting.read).toBe("new");
  });

  test("CONFIG SET cluster-write-acks 0 releases buffered replies", async () => {
    const writer = await master.connect();
    const other = await master.connect();
    await whileStopped(async () => {
      const reply = writer.ask("SET", "a", "2");
      expect(await hasArrived(reply)).toBe(false);
      await other.ok("CONFIG", "SET", "cluster-write-acks", 0);
      expect(await reply).toBe("OK");
      expect(await writer.ask("SET", "a", "3")).toBe("OK");
    });
    await other.ok("CONFIG", "SET", "cluster-write-acks", 1);
    await untilWritable();
  });
});

describe("with an unresponsive replica", () => {
  beforeAll(async () => {
    await start({});
    await startReplication();
  });
  afterAll(() => scope.close());

  test("the master waits for cluster-node-timeout, then closes the writer's connection and rejects reads of unacknowledged data", async () => {
    const writer = await master.connect();
    await writer.ok("SET", "a", "1");
    replica.child.kill("SIGSTOP");
    const lost = writer.ask("SET", "a", "2").catch((error: unknown) => String(error));
    expect(await lost).toContain("closed the connection");
    const reader: Client = await master.connect();
    expect(await reader.ask("GET", "a")).toBe(NO_REPLICAS);
    replica.child.kill("SIGCONT");
    await eventually(
      async () => (await reader.ask("GET", "a")) === "2",
      LIMIT_MS,
      "the replica has acknowledged the write",
    );
    await untilWritable();
  });
});

test("an atomic slot migration transfers ownership only after the target's replica has the keys", async () => {
  await start({ "cluster-node-timeout": 15_000 });
  try {
    await startReplication();
    const source = await startSlotmesh(scope, {});
    const [atSource, atMaster] = [await source.connect(), await master.connect()];
    await atMaster.ok("CLUSTER", "DELSLOTS", 0);
    await atSource.ok("CLUSTER", "ADDSLOTS", 0);
    await atSource.ok("CLUSTER", "MEET", "127.0.0.1", master.port);
    await untilAgreed([master.port, replica.port, source.port]);
    await untilOk([master.port, replica.port, source.port]);
    const key = `{${tagsFor([0])[0]}}`;
    await atSource.ok("SET", key, "1");
    await whileStopped(async () => {
      const target = await atMaster.text("CLUSTER", "MYID");
      await atSource.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target);
      const hasWaited = async (): Promise<boolean> => {
        const [job] = await slotMigrations(atSource);
        return !isInProgress(job!) || Number(job!["last_ack_time"]) >= Number(job!["create_time"]) + 3;
      };
      await eventually(hasWaited, LIMIT_MS, "the target has reported for three seconds that it is not ready");
      expect(await atSource.ask("GET", key)).toBe("1");
    });
    expect(await untilMigrationEnds(atSource)).toMatchObject({ state: "success" });
    expect(await atMaster.ask("GET", key)).toBe("1");
  } finally {
    await scope.close();
  }
}, 60_000);

test("after a replica is replaced, writes fail with NOREPLICAS until the old replica is forgotten", async () => {
  await start({});
  try {
    await startReplication();
    const client = await master.connect();
    const oldReplicaId = await (await replica.connect()).text("CLUSTER", "MYID");
    await replica.stop("SIGKILL");
    replica = await startSlotmesh(scope, { "cluster-write-acks": 1, "cluster-node-timeout": 1000 });
    const other = await replica.connect();
    await other.ok("CLUSTER", "MEET", "127.0.0.1", master.port);
    const id = await client.text("CLUSTER", "MYID");
    await eventually(async () => (await other.ask("CLUSTER", "REPLICATE", id)) === "OK", LIMIT_MS);
    const isOnline = async (): Promise<boolean> =>
      (await client.text("INFO", "replication")).includes("state=online");
    await eventually(isOnline, LIMIT_MS, "the new replica is online");
    const isRefused = async (): Promise<boolean> => {
      const writer = await master.connect();
      return (await writer.ask("SET", "a", "2").catch(() => undefined)) === NO_REPLICAS;
    };
    await eventually(isRefused, LIMIT_MS, "writes are rejected with NOREPLICAS");
    await client.ok("CLUSTER", "FORGET", oldReplicaId);
    await untilWritable();
  } finally {
    await scope.close();
  }
}, 60_000);

describe("with an attached replica", () => {
  useMasterWithReplica({ "busy-reply-threshold": 20 });

  async function loseReplica(): Promise<void> {
    await replica.stop("SIGKILL");
    await master.child.waitForOutput(/Connection with replica \S+ lost\./);
  }

  test.each([
    ["briefly", false],
    ["for longer than cluster-node-timeout", true],
  ])("a long script gets no reply if the replica has been disconnected %s", async (_, isLong) => {
    const [scriptClient, observer, witness] = [
      await master.connect(),
      await master.connect(),
      await master.connect(),
    ];
    await observer.ok("DEBUG", "SET-DISABLE-DENY-SCRIPTS", 1);
    await witness.ok("CLIENT", "SETNAME", "witness");
    const script = `
      local function isThere(text) return redis.call('client', 'list'):find(text) end
      redis.call('del', KEYS[1]) -- write first, so that the script is not aborted
      while isThere('name=witness') or isThere('flags=S') do ${SPIN} end
      local untilSec = redis.call('time')[1] + ARGV[1]
      repeat redis.call('incr', KEYS[1]) until redis.call('time')[1] + 0 >= untilSec`;
    const answer = scriptClient
      .ask("EVAL", script, 1, "y", isLong ? 3 : 0)
      .catch((error: unknown) => String(error));
    await eventually(
      async () => String(await observer.ask("PING")).startsWith("-BUSY"),
      LIMIT_MS,
      "the script is running",
    );
    await replica.stop("SIGKILL");
    witness.close();
    expect(String(await answer)).toContain("closed the connection");
  });

  test("a long script gets no reply if its master is failed over", async () => {
    const [scriptClient, observer] = [await master.connect(), await master.connect()];
    const script = `redis.call('set', KEYS[1], 1) while redis.call('info', 'replication'):find('role:master') do ${SPIN} end`;
    const answer = scriptClient.ask("EVAL", script, 1, "y").catch((error: unknown) => String(error));
    await eventually(
      async () => String(await observer.ask("PING")).startsWith("-BUSY"),
      LIMIT_MS,
      "the script is running",
    );
    await (await replica.connect()).ok("CLUSTER", "FAILOVER", "TAKEOVER");
    expect(String(await answer)).toContain("closed the connection");
  });

  test("a write that is paused during a manual failover is redirected", async () => {
    const client = await master.connect();
    await client.ok("SET", "x", "1");
    await client.ok("CLIENT", "PAUSE", LIMIT_MS, "WRITE");
    const reply = client.ask("SET", "x", "2");
    await (await replica.connect()).ok("CLUSTER", "FAILOVER");
    await eventually(async () => (await info(master.port, "replication"))["role"] === "slave", LIMIT_MS);
    await (await master.connect()).ok("CLIENT", "UNPAUSE");
    expect(await reply).toStartWith("-MOVED");
  });

  test("a blocked client gets no reply if MIGRATE delayed it until the replica was lost", async () => {
    const target = await startSlotmesh(scope, { "cluster-enabled": "no" });
    const [client, blocked, migrating] = [
      await master.connect(),
      await master.connect(),
      await master.connect(),
    ];
    await client.ask("RPUSH", "{k}to", "old");
    const moved = blocked
      .ask("BLMOVE", "{k}from", "{k}to", "LEFT", "LEFT", 0)
      .catch((error: unknown) => String(error));
    const untilBlocked = (count: string): Promise<unknown> =>
      eventually(async () => (await info(master.port, "clients"))["blocked_clients"] === count, LIMIT_MS);
    await untilBlocked("1");
    target.child.kill("SIGSTOP");
    void migrating.ask("MIGRATE", "127.0.0.1", target.port, "{k}to", 0, LIMIT_MS).catch(() => {});
    await untilBlocked("2");
    await client.ask("RPUSH", "{k}from", "job");
    await loseReplica();
    target.child.kill("SIGCONT");
    expect(await moved).toContain("closed the connection");
  });

  test("reads continue after the replica is lost, even if keys expire during a long script", async () => {
    const client = await master.connect();
    await client.ok("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    const keys = ["{e}1", "{e}2"];
    for (const key of keys) await client.ok("SET", key, "1", "PX", 1);
    await loseReplica();
    const script = `
      redis.call('mget', unpack(KEYS))
      local untilSec = redis.call('time')[1] + 3
      while redis.call('time')[1] + 0 < untilSec do end
      return 1`;
    expect(await client.ask("EVAL_RO", script, 2, ...keys)).toBe(1);
    expect(await client.ask("GET", "x")).toBe("1");
  });
});

describe("a master that restarts before its failure is detected is replaced by its replica", () => {
  useMasterWithReplica({ "cluster-node-timeout": 15_000 });

  async function restartMaster(): Promise<void> {
    await master.stop("SIGKILL");
    master = await startSlotmesh(scope, FLAGS, { port: master.port, dir: master.dir });
  }

  async function expectReplaced(): Promise<void> {
    const hasTakenOver = async (): Promise<boolean> =>
      (await info(replica.port, "replication"))["role"] === "master";
    await eventually(hasTakenOver, LIMIT_MS, "the replica is promoted");
    await untilOk([replica.port]);
    expect(await (await replica.connect()).ask("GET", "x")).toBe("1");
  }

  test("even if a redis-server replica does not answer the master's query", async () => {
    const foreign = await startRedis(scope, {
      "cluster-enabled": "yes",
      "cluster-replica-no-failover": "yes",
    });
    const client = await foreign.connect();
    await client.ok("CLUSTER", "MEET", "127.0.0.1", master.port);
    await untilAgreed([master.port, replica.port, foreign.port]);
    await client.ok("CLUSTER", "REPLICATE", await (await master.connect()).text("CLUSTER", "MYID"));
    await untilReplicating([foreign.port]);
    await untilAgreed([master.port, replica.port, foreign.port]);
    await (await master.connect()).ok("CLUSTER", "SAVECONFIG");
    await restartMaster();
    await expectReplaced();
  }, 60_000);

  test("even if the replica was loading a full sync", async () => {
    const client = await master.connect();
    await client.ok("DEBUG", "POPULATE", 2_000_000);
    await client.ok("DEBUG", "CHANGE-REPL-ID");
    await client.ask("CLIENT", "KILL", "TYPE", "replica");
    const isLoading = async (): Promise<boolean> =>
      (await info(replica.port, "persistence"))["loading"] === "1";
    await eventually(isLoading, LIMIT_MS, "the replica is loading");
    await whileStopped(restartMaster);
    await expectReplaced();
  }, 60_000);
});

const singleNodeScope = fileScope();

test("CONFIG SET cluster-write-acks 0 allows writes on a master that never had a replica", async () => {
  const server = await startSlotmesh(singleNodeScope, { "cluster-write-acks": 1 });
  const client = await server.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await untilOk([server.port]);
  expect(await client.ask("SET", "a", "1")).toBe(NO_REPLICAS);
  await client.ok("CONFIG", "SET", "cluster-write-acks", 0);
  expect(await client.ask("SET", "a", "1")).toBe("OK");
});

test("cluster-write-acks is rejected without cluster mode", async () => {
  const server = await startSlotmesh(singleNodeScope, { "cluster-enabled": "no" });
  const client = await server.connect();
  expect(await client.ask("CONFIG", "SET", "cluster-write-acks", 1)).toContain(
    "requires cluster-enabled yes",
  );
  expect(await client.ask("CONFIG", "GET", "cluster-write-acks")).toEqual(["cluster-write-acks", "0"]);
});
