// Records what the libraries of a web application send: connect-redis, rate-limiter-flexible, Keyv and BullMQ.
// They run one call at a time, so that one connection can replay all their requests in order.
import KeyvRedis from "@keyv/redis";
import { Queue, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import { Redis } from "ioredis";
import { Keyv } from "keyv";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { createClient } from "redis";
import type { Scope } from "../../test/support/cleanup.ts";
import { Random } from "../../test/support/random.ts";
import { ReplyReader } from "../../test/support/resp.ts";
import { startSlotmesh } from "../../test/support/servers.ts";
import { Replay } from "../generator/replay.ts";
import { record, recordedTrack } from "../generator/tracks.ts";
import { withScope } from "../load.ts";

/** Every key contains this hash tag. A replay replaces its digits, which gives each connection its own keys. */
const TAG = "{app000}";

const CONNECTIONS = 50;
const PAGE_VIEWS = 1000;
const USERS = 300;
const ITEMS = 600;
/** Keyv sends absolute times, which must stay in the future during all replays. */
const CACHE_TTL_MS = 86_400_000;

/** Connects to a server, to send the recorded traffic. */
export type Application = (scope: Scope, port: number) => Replay;

interface Traffic {
  /** The handshakes, and the first use of each script, which sends its source. */
  readonly opening: readonly Buffer[];
  /** The requests of the page views. They leave no job behind, so they can repeat. */
  readonly loop: readonly Buffer[];
}

interface Libraries {
  readonly sessions: RedisStore;
  readonly limiter: RateLimiterRedis;
  readonly cache: Keyv;
  readonly queue: Queue;
  readonly worker: Worker;
}

export function recordApplication(): Promise<Traffic> {
  return withScope(async (scope) => {
    const server = await startSlotmesh(scope, { "cluster-enabled": "no" });
    const requests: Buffer[] = [];
    const libraries = await connectLibraries(scope, await startRecorder(scope, server.port, requests));
    const random = new Random(1);
    await libraries.limiter.consume("first");
    await libraries.cache.set("first", "value");
    await runJob(libraries, "first");
    const opening = requests.splice(0);
    for (let i = 0; i < PAGE_VIEWS; i++) {
      await viewPage(libraries, random);
      if (random.below(10) === 0) await runJob(libraries, `mail-${i}`);
    }
    return { opening, loop: requests.splice(0) };
  });
}

/** Each connection replays the traffic on keys of its own. Applications of different groups use different keys. */
export function applicationOf({ opening, loop }: Traffic, group: number): Application {
  const { bytes, offsets } = record([...opening, ...loop]);
  const text = bytes.toString("latin1");
  const recordings = Array.from({ length: CONNECTIONS }, (_, i) => {
    const tag = TAG.replace("000", String(group * CONNECTIONS + i).padStart(3, "0"));
    return { bytes: Buffer.from(text.replaceAll(TAG, tag), "latin1"), offsets, loopStart: opening.length };
  });
  return (scope, port) =>
    new Replay(scope, port, recordings.map(recordedTrack), {
      allowedErrors: /^ERR unknown subcommand/i, // a handshake tries commands that a server may lack
      rejectsNegativeIntegers: true, // that is how BullMQ's scripts report a failure
    });
}

/** Starts a relay to a server, which appends each request to `requests`. Returns the relay's port. */
async function startRecorder(scope: Scope, port: number, requests: Buffer[]): Promise<number> {
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ port, host: "127.0.0.1", noDelay: true });
    const reader = new ReplyReader();
    client.on("data", (chunk: Buffer) => {
      reader.feed(chunk);
      for (let request = reader.next(); request !== undefined; request = reader.next())
        requests.push(request.raw);
    });
    client.on("error", () => server.destroy());
    server.on("error", () => client.destroy());
    client.pipe(server).pipe(client);
  });
  scope.defer(() => void relay.close());
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return (relay.address() as AddressInfo).port;
}

async function connectLibraries(scope: Scope, port: number): Promise<Libraries> {
  const client = await createClient({ socket: { host: "127.0.0.1", port } }).connect();
  const connection = new Redis({ host: "127.0.0.1", port, maxRetriesPerRequest: null });
  const queue = new Queue("mail", { connection, prefix: TAG });
  const worker = new Worker("mail", null, { connection, prefix: TAG });
  scope.defer(async () => {
    await Promise.all([worker.close(true), queue.close()]);
    connection.disconnect();
    client.destroy();
  });
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  const limits = { keyPrefix: `${TAG}:limit`, points: 1_000_000, duration: 60 };
  return {
    sessions: new RedisStore({ client, prefix: `${TAG}:session:`, ttl: 3600 }),
    limiter: new RateLimiterRedis({ storeClient: connection, ...limits }),
    cache: new Keyv(new KeyvRedis(client), { namespace: `${TAG}:cache`, ttl: CACHE_TTL_MS }),
    queue,
    worker,
  };
}

async function viewPage({ sessions, limiter, cache }: Libraries, random: Random): Promise<void> {
  const user = `user-${random.below(USERS)}`;
  const pickItem = (): string => `item-${random.below(1 + random.below(ITEMS))}`;
  /** 64 bytes to 2 KB. */
  const makeText = (): string => "x".repeat((64 + random.below(64)) << random.below(5));

  await limiter.consume(user);
  const session = await sessions.get(user);
  const item = pickItem();
  if ((await cache.get(item)) === undefined) await cache.set(item, { item, text: makeText() });
  if (random.below(3) === 0) await cache.getMany(Array.from({ length: 5 }, pickItem));
  if (random.below(20) === 0) await cache.delete(pickItem());
  if (random.below(20) === 0)
    await cache.setMany(Array.from({ length: 3 }, () => ({ key: pickItem(), value: makeText() })));
  if (session && random.below(5) > 0) await sessions.touch(user, session);
  else await sessions.set(user, { cookie: { originalMaxAge: null }, user, cart: makeText() });
}

/** The job has an explicit ID, because the later requests of a replay must name the same job. */
async function runJob({ queue, worker }: Libraries, jobId: string): Promise<void> {
  const token = `worker:${jobId}`;
  await queue.add("welcome", { to: "user@example.com", jobId }, { jobId, removeOnComplete: true });
  const job = await worker.getNextJob(token);
  if (job === undefined) throw new Error(`the worker did not receive the job ${jobId}`);
  await job.moveToCompleted("sent", token);
}
