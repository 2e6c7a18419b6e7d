// Tests `cluster-write-acks` with real processes. With this setting, a master buffers its replies until
// enough replicas have acknowledged the writes. The tests cover which replies are buffered, and what happens
// to these replies when the replica or the master fails.
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { info, untilAgreed, untilOk, untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const NO_REPLICAS = "-NOREPLICAS Not enough good replicas to write.";

let scope: Scope;
let master: Server;
let replica: Server;

const FLAGS = { "cluster-write-acks": 1, "repl-diskless-sync-delay": 0, "cluster-node-timeout": 60_000 };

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

async function untilWritable(): Promise<void> {
  await untilOk([master.port, replica.port]);
  const client = await master.connect();
  await eventually(async () => (await client.ask("SET", "x", "1")) === "OK", "the master accepts writes");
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
  for (let i = 0; i < 20; i++) await client.must("PING");
  return Promise.race([reply.then(() => true), Promise.resolve(false)]);
}

describe.each([{}, { appendonly: "yes", appendfsync: "always" }])("with %p", (flags) => {
  beforeAll(() => start(flags));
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
    await eventually(async () => (await info(master.port, "clients"))["blocked_clients"] === "1");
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

describe("a master that restarts before its failure is detected is replaced by its replica", () => {
  beforeEach(async () => {
    await start({});
    await startReplication();
  });
  afterEach(() => scope.close());

  async function restartMaster(): Promise<void> {
    await master.stop("SIGKILL");
    master = await startSlotmesh(
      scope,
      { ...FLAGS, "cluster-node-timeout": DETECTION_MS },
      { port: master.port, dir: master.dir },
    );
  }

  async function expectReplaced(): Promise<void> {
    const hasTakenOver = async (): Promise<boolean> =>
      (await info(replica.port, "replication"))["role"] === "master";
    await eventually(hasTakenOver, "the replica is promoted");
    await untilOk([replica.port]);
    expect(await (await replica.connect()).ask("GET", "x")).toBe("1");
  }

  test("even if a redis-server replica does not answer the master's query", async () => {
    const foreign = await startRedis7(scope, {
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
  });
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
