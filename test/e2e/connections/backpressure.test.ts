// Tests output that queues up because the peer does not read. Every byte must arrive, with Bun's sockets and
// with Node's. Each test value is distinct. If a send queue refers to memory that is later reused, the peer
// therefore receives a wrong value.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { SOCKET_RUNTIMES } from "../../support/install/runtimes.ts";
import { type Flags, type Server, startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();

const MIB = 1024 * 1024;
/** Amount of data to queue. This is more than the kernel can buffer for one loopback connection. */
const QUEUED_BYTES = repetitions(12, 24) * MIB;
/**
 * Size of the chunks in which a slotmesh connection delivers its input. Output that is longer than this is
 * queued without being split.
 */
const CHUNK_BYTES = 16_384;

/**
 * Returns the key with index `i`. The index comes first, because the proxy's FNV-1a hash sends keys that
 * differ only at the end to the same shard.
 */
const keyOf = (i: number): string => `${String(i).padStart(5, "0")}:key`;
const valueOf = (i: number, length: number): Buffer => Buffer.alloc(length, `<${i}>`);
const indexes = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** Reads `count` replies and returns the indexes of the replies that do not end with the expected value. */
async function wrongReplies(client: Client, count: number, length: number): Promise<number[]> {
  const wrong: number[] = [];
  for (const i of indexes(count)) {
    const { raw } = await client.read();
    if (!valueOf(i, length).equals(raw.subarray(-length - 2, -2))) wrong.push(i);
  }
  return wrong;
}

function requestValues(client: Client, count: number): void {
  client.write(Buffer.concat(indexes(count).map((i) => encodeRequest(["GET", keyOf(i)]))));
}

async function storeValues(client: Client, count: number, length: number): Promise<void> {
  await client.mustAll(indexes(count).map((i) => ["SET", keyOf(i), valueOf(i, length)]));
}

test.each(SOCKET_RUNTIMES)(
  "under %s, a subscriber that reads late receives every large message intact",
  async (runtime) => {
    const flags = { "cluster-enabled": "no", "client-output-buffer-limit": "pubsub 0 0 0" };
    const server = await startSlotmesh(scope, flags, { runtime });
    const [subscriber, publisher] = [await server.connect(), await server.connect()];
    await subscriber.must("SUBSCRIBE", "news");
    subscriber.pause();
    const length = 100_000;
    const count = Math.ceil(QUEUED_BYTES / length);
    for (const i of indexes(count))
      expect(await publisher.ask("PUBLISH", "news", valueOf(i, length))).toBe(1);
    subscriber.resume();
    expect(await wrongReplies(subscriber, count, length)).toEqual([]);
  },
  180_000,
);

describe.each(variants(SOCKET_RUNTIMES, 0))("under %s", (runtime) => {
  const startServer = (flags: Flags = {}): Promise<Server> =>
    startSlotmesh(scope, { "cluster-enabled": "no", ...flags }, { runtime });

  test("a replica forwards every byte to a sub-replica that was paused", async () => {
    const servers = await Promise.all([startServer(), startServer(), startServer()]);
    const [master, middle, last] = servers;
    const writer = await master.connect();
    const middleClient = await attachReplica(middle, master);
    const reader = await attachReplica(last, middle);
    last.child.kill("SIGSTOP");
    const length = 3 * CHUNK_BYTES;
    const count = QUEUED_BYTES / length;
    await storeValues(writer, count, length);
    await untilCaughtUp(writer, middleClient);
    last.child.kill("SIGCONT");
    await untilCaughtUp(writer, reader);
    requestValues(reader, count);
    expect(await wrongReplies(reader, count, length)).toEqual([]);
    expect(await middleClient.text("INFO", "stats")).toContain("sync_full:1\r\nsync_partial_ok:0\r\n");
  });

  test("a full sync transfers a large value", async () => {
    const [master, replica] = await Promise.all([startServer({ rdbcompression: "no" }), startServer()]);
    await storeValues(await master.connect(), 1, QUEUED_BYTES);
    const reader = await attachReplica(replica, master);
    requestValues(reader, 1);
    expect(await wrongReplies(reader, 1, QUEUED_BYTES)).toEqual([]);
  });

  test("the proxy delivers every write that queued up for paused shards", async () => {
    const shards = await Promise.all([startRedis(scope), startRedis(scope)]);
    const proxy = await startProxy(scope, { servers: serverLines(shards) }, { runtime });
    const [client, observer] = [await proxy.connect(), await proxy.connect()];
    // The proxy allows a client more requests in flight if its replies have been small, so request many small
    // replies first.
    await client.mustAll(indexes(2000).map((i) => ["GET", keyOf(i)]));
    for (const shard of shards) shard.child.kill("SIGSTOP");
    // Size the value so that each request fills exactly one input chunk. The proxy then forwards the request
    // directly from its receive buffer.
    const length = 2 * CHUNK_BYTES - encodeRequest(["SET", keyOf(0), valueOf(0, CHUNK_BYTES)]).length;
    const count = QUEUED_BYTES / CHUNK_BYTES;
    for (let from = 0; from < count; from += 4) {
      const batch = indexes(4).map((i) => encodeRequest(["SET", keyOf(from + i), valueOf(from + i, length)]));
      client.write(Buffer.concat(batch));
      await observer.text("INFO", "server"); // during this round trip, the proxy reads the batch
    }
    for (const shard of shards) shard.child.kill("SIGCONT");
    for (let i = 0; i < count; i++) expect((await client.read()).raw.toString()).toBe("+OK\r\n");
    requestValues(client, count);
    expect(await wrongReplies(client, count, length)).toEqual([]);
  });

  test.each(variants([CHUNK_BYTES - 10, 8 * MIB], 0))(
    "the proxy keeps replies of %d bytes intact and in order for a client that reads late",
    async (length) => {
      const shards = await Promise.all([startRedis(scope), startRedis(scope)]);
      const proxy = await startProxy(scope, { servers: serverLines(shards) }, { runtime });
      const [client, direct] = [await proxy.connect(), await shards[0].connect()];
      const count = Math.ceil(QUEUED_BYTES / length);
      await storeValues(client, count, length);
      client.pause();
      requestValues(client, count);
      const hasReplied = async (): Promise<boolean> =>
        (await direct.text("INFO", "commandstats")).includes("cmdstat_get:") ||
        (await direct.ask("DBSIZE")) === 0;
      await eventually(hasReplied, "the first shard has replied");
      client.resume();
      expect(await wrongReplies(client, count, length)).toEqual([]);
    },
    180_000,
  );
});
