// Tests that unmodified client libraries find the master through slotmesh sentinels and keep writing through
// a failover.
import { expect, test } from "bun:test";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { MASTER, replaceMaster, startReplicated, watch } from "../../support/replication/sentinels.ts";
import type { Server } from "../../support/servers.ts";

const scope = fileScope();

interface Writer {
  readonly name: string;
  write(key: string, value: string): Promise<unknown>;
  read(key: string): Promise<string | null>;
}

function ioredis(sentinels: readonly Server[]): Writer {
  const client = new Redis({
    sentinels: sentinels.map(({ port }) => ({ host: "127.0.0.1", port })),
    name: MASTER,
    sentinelRetryStrategy: () => 50,
    retryStrategy: () => 50,
  });
  client.on("error", () => {}); // connection errors are expected during the failover
  scope.defer(() => client.disconnect());
  return {
    name: "ioredis",
    write: (key, value) => client.set(key, value),
    read: (key) => client.get(key),
  };
}

async function nodeRedis(sentinels: readonly Server[]): Promise<Writer> {
  const client = createSentinel({
    name: MASTER,
    sentinelRootNodes: sentinels.map(({ port }) => ({ host: "127.0.0.1", port })),
    scanInterval: 200,
  });
  client.on("error", () => {});
  await client.connect();
  scope.defer(() => client.destroy());
  return {
    name: "node-redis",
    write: (key, value) => client.set(key, value),
    read: (key) => client.get(key),
  };
}

const KEYS = 100;
/** Pause between writes, so that the load does not starve the sentinels of CPU time. */
const PACE_MS = 2;

/** Writes sequentially in the background and records the last write that failed. */
class Load {
  written = 0;
  lastFailed = 0;
  #isOver = false;
  readonly #run: Promise<void>;

  constructor(private readonly writer: Writer) {
    this.#run = this.#writeLoop();
  }

  async #writeLoop(): Promise<void> {
    for (; !this.#isOver; this.written++) {
      try {
        await this.writer.write(`${this.writer.name}:${this.written % KEYS}`, String(this.written));
      } catch {
        this.lastFailed = this.written; // writes may fail while there is no master
      }
      await Bun.sleep(PACE_MS);
    }
  }

  /** Stops writing and asserts that every key has its last written value. */
  async end(): Promise<void> {
    this.#isOver = true;
    await this.#run;
    const { name, read } = this.writer;
    for (let i = this.written - KEYS; i < this.written; i++)
      expect(await read(`${name}:${i % KEYS}`), name).toBe(String(i));
  }
}

test("ioredis and node-redis keep writing through a failover and read their writes from the new master", async () => {
  const servers = await startReplicated(scope, ["slotmesh", "slotmesh", "slotmesh"]);
  const sentinels = await watch(scope, servers, ["slotmesh", "slotmesh", "slotmesh"]);
  const writers = [ioredis(sentinels), await nodeRedis(sentinels)];
  const load = writers.map((writer) => new Load(writer));
  const untilAll = (condition: (each: Load) => boolean, what: string): Promise<unknown> =>
    eventually(() => load.every(condition), what);
  await untilAll(({ written }) => written > 200, "both clients are writing");
  const port = await replaceMaster(sentinels, servers[0]!);
  await untilAll(({ written, lastFailed }) => written > lastFailed + 200, "both clients are writing again");
  for (const each of load) await each.end();
  const promoted = await servers.find((server) => server.port === port)!.connect();
  expect(await promoted.ask("DBSIZE")).toBe(KEYS * writers.length);
});
