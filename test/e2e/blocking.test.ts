// Tests blocking commands as job queues use them: on a cluster that loses a master, with a thousand blocked
// clients, and with replication between slotmesh and redis-server.
import { describe, expect, test } from "bun:test";
import { Cluster } from "ioredis";
import { fileScope } from "../support/cleanup.ts";
import { ask, Client } from "../support/client.ts";
import { startCluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { seeded, type Random } from "../support/random.ts";
import { attachReplica, untilCaughtUp } from "../support/replication.ts";
import { type Server, startSlotmesh, startRedis } from "../support/servers.ts";

const scope = fileScope();
const STANDALONE = { "cluster-enabled": "no" };
const JOBS = 300;
const WORKERS = 4;
/** All keys of the queue share a slot. */
const [WAITING, ACTIVE, DELAYED, DONE] = ["{q}waiting", "{q}active", "{q}delayed", "{q}done"] as const;

describe("a job queue on a cluster", () => {
  test("loses no replicated job when its master is killed", async () => {
    const { servers } = await startCluster(scope, { ours: 6 }, 1);
    const ports = servers.map(({ port }) => port);
    let isOver = false;
    const workers = Array.from({ length: WORKERS }, () => work(ports, () => isOver));
    const promoter = promote(ports, () => isOver);
    const safe = new Set<string>();
    for (let i = 0; i < JOBS; i++) {
      // After the failover, require no acknowledgement. The new master has no replica, and it will not be
      // killed.
      const requiredAcks = i <= JOBS / 2 ? 1 : 0;
      if (await add(ports, `job:${i}`, i % 10 === 0, requiredAcks)) safe.add(`job:${i}`);
      if (i !== JOBS / 2) continue;
      await servers.find(({ port }) => port === owner)?.stop("SIGKILL");
      // Lower the node timeout only now. On a busy machine, a short timeout could fail over healthy masters.
      for (const { port, child } of servers)
        if (child.isRunning) await ask({ port }, "CONFIG", "SET", "cluster-node-timeout", "1500");
    }
    expect(safe.size).toBeGreaterThan(JOBS / 3); // adding jobs fails while the slot has no master
    const cluster = connect(ports);
    await eventually(
      async () => {
        await requeue(cluster);
        const done = new Set(await cluster.zrange(DONE, "0", "-1"));
        return [...safe].every((job) => done.has(job));
      },
      60_000,
      "every job is done",
    );
    isOver = true;
    await Promise.all([...workers, promoter]);
    cluster.disconnect();
  }, 180_000);
});

/** Port of the master that owns the queue's slot, or 0 if it is unknown. */
let owner = 0;

function connect(ports: readonly number[]): Cluster {
  const cluster = new Cluster(
    ports.map((port) => ({ host: "127.0.0.1", port })),
    { slotsRefreshTimeout: 5000, clusterRetryStrategy: () => 100, redisOptions: { connectTimeout: 2000 } },
  );
  cluster.on("error", () => {}); // connection errors from the killed node are expected
  scope.defer(() => cluster.disconnect());
  return cluster;
}

/**
 * Runs an operation that may fail during a failover. On failure, waits briefly and returns undefined so that
 * the caller retries.
 */
async function attempt<T>(run: () => Promise<T>): Promise<T | undefined> {
  try {
    return await run();
  } catch {
    await new Promise((resolve) => setTimeout(resolve, 50));
    return undefined;
  }
}

/** Runs a worker that takes and completes jobs until `isOver` returns true. */
async function work(ports: readonly number[], isOver: () => boolean): Promise<void> {
  const cluster = connect(ports);
  while (!isOver()) {
    const job = await attempt(() => cluster.blmove(WAITING, ACTIVE, "RIGHT", "LEFT", 0.5));
    if (job === undefined || job === null) continue;
    await attempt(() => cluster.multi().lrem(ACTIVE, 1, job).zadd(DONE, Date.now(), job).exec());
  }
  cluster.disconnect();
}

/** Moves delayed jobs to the waiting list until `isOver` returns true. */
async function promote(ports: readonly number[], isOver: () => boolean): Promise<void> {
  const cluster = connect(ports);
  while (!isOver()) {
    const next = await attempt(() => cluster.bzpopmin(DELAYED, 0.5));
    if (next === undefined || next === null) continue;
    while ((await attempt(() => cluster.lpush(WAITING, next[1]))) === undefined && !isOver());
  }
  cluster.disconnect();
}

/** Moves a job that a worker took but has not completed back to the waiting list. */
async function requeue(cluster: Cluster): Promise<void> {
  await attempt(() => cluster.lmove(ACTIVE, WAITING, "RIGHT", "LEFT"));
}

/**
 * Adds a job in a transaction. Returns true if the job must survive a failover, which is the case if the job
 * is not delayed and enough replicas acknowledged it.
 */
async function add(
  ports: readonly number[],
  job: string,
  isDelayed: boolean,
  requiredAcks: number,
): Promise<boolean> {
  try {
    if (owner === 0) owner = await findOwner(ports);
    const client = await Client.open(owner);
    try {
      const queue = isDelayed ? ["ZADD", DELAYED, Date.now(), job] : ["LPUSH", WAITING, job];
      const replies = await client.pipeline([
        ["MULTI"],
        ["SET", `{q}${job}`, "what is to be done"],
        queue,
        ["EXEC"],
        ["WAIT", requiredAcks, 2000],
      ]);
      const [ran, waited] = [replies[3]!.value, replies[4]!.value];
      if (ran.kind === "error") throw new Error(ran.text);
      // A delayed job may be lost: the master may die after `promote` has popped the job and before it has
      // pushed the job to the waiting list.
      return !isDelayed && waited.kind === "integer" && Number(waited.text) >= requiredAcks;
    } finally {
      client.close();
    }
  } catch {
    owner = 0;
    await new Promise((resolve) => setTimeout(resolve, 50));
    return false;
  }
}

/** Returns the port of the node that accepts writes to the queue's slot. */
async function findOwner(ports: readonly number[]): Promise<number> {
  for (const port of ports) {
    const moved = await ask({ port }, "SET", "{q}owner", "sought").catch(() => "");
    if (moved === "OK") return port;
  }
  throw new Error("no node accepts writes to the queue's slot");
}

test("a thousand clients block on one list, and each is served once", async () => {
  const server = await startSlotmesh(scope, STANDALONE);
  const clients = await Promise.all(Array.from({ length: 1000 }, () => server.connect()));
  const replies = clients.map((client) => client.ask("BLPOP", "l", 60));
  const pusher = await server.connect();
  const waiting = async (): Promise<boolean> =>
    (await pusher.text("INFO", "clients")).includes("blocked_clients:1000\r");
  await eventually(waiting, 20_000, "all clients are blocked");
  const elements = Array.from({ length: 1500 }, (_, i) => String(i));
  expect(await pusher.ask("RPUSH", "l", ...elements)).toBe(1500);
  const got = (await Promise.all(replies)).map((reply) => (reply as readonly string[])[1]);
  expect(got.toSorted((a, b) => Number(a) - Number(b))).toEqual(elements.slice(0, 1000));
  expect(await pusher.ask("LRANGE", "l", 0, -1)).toEqual(elements.slice(1000));
}, 120_000);

describe("pops by blocked clients are propagated to replicas", () => {
  test("redis-server replicates slotmesh", async () => {
    const [master, replica] = await Promise.all([startSlotmesh(scope, STANDALONE), startRedis(scope)]);
    await seeded((random) => replicate(master, replica, random));
  }, 120_000);

  test("slotmesh replicates redis-server", async () => {
    const [master, replica] = await Promise.all([
      startRedis(scope, { "repl-diskless-sync-delay": 0 }),
      startSlotmesh(scope, STANDALONE),
    ]);
    await seeded((random) => replicate(master, replica, random));
  }, 120_000);
});

async function replicate(master: Server, replica: Server, random: Random): Promise<void> {
  const replicaClient = await attachReplica(replica, master);
  const writer = await master.connect();
  const waiters = await Promise.all(Array.from({ length: 8 }, () => master.connect()));
  const key = (): string => `k${random.below(4)}`;
  const end = (): string => random.pick(["LEFT", "RIGHT"]);
  const last = waiters.map(() => Promise.resolve<unknown>(undefined));
  for (let i = 0; i < 600; i++) {
    const waiterIndex = random.below(waiters.length);
    const wait = random.pick([
      ["BLPOP", key(), key(), "0.05"],
      ["BRPOP", key(), "0.05"],
      ["BLMOVE", key(), key(), end(), end(), "0.05"],
      ["BRPOPLPUSH", key(), key(), "0.05"],
      ["BLMPOP", "0.05", "2", key(), key(), end(), "COUNT", "2"],
      ["BZPOPMIN", `z${key()}`, "0.05"],
      ["BZMPOP", "0.05", "1", `z${key()}`, "MAX", "COUNT", "2"],
    ]);
    last[waiterIndex] = waiters[waiterIndex]!.reply(...wait);
    const push = random.chance(0.5)
      ? ["RPUSH", key(), `a${i}`, `b${i}`]
      : ["ZADD", `z${key()}`, String(i), `m${i}`, "1.5", `n${i}`];
    if (random.chance(0.3)) await writer.pipeline([["MULTI"], push, ["RPUSH", key(), "x"], ["EXEC"]]);
    else await writer.reply(...push);
  }
  await Promise.all(last);
  await untilCaughtUp(writer, replicaClient);
  for (let n = 0; n < 4; n++) {
    const list = ["LRANGE", `k${n}`, 0, -1] as const;
    const set = ["ZRANGE", `zk${n}`, 0, -1, "WITHSCORES"] as const;
    expect(await replicaClient.ask(...list)).toEqual(await writer.ask(...list));
    expect(await replicaClient.ask(...set)).toEqual(await writer.ask(...set));
  }
}
