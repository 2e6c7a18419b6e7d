// Helpers for testing the import side of atomic slot migration: keys of several types, an RDB snapshot of
// those keys, and a client that stands in for the source's stream of commands.
import { IMPORTING_DATABASE } from "../../../assembly/abi.ts";
import { unconnected } from "../../../src/io/sockets.ts";
import { Snapshot } from "../../../src/rdb/snapshot.ts";
import { RdbWriter } from "../../../src/rdb/writer.ts";
import { NO_SUCH_KEY } from "../../../src/resp/errors.ts";
import type { ClientConnection } from "../../../src/server/connections/client.ts";
import type { Node } from "../../../src/server/node.ts";
import { createStreamClient } from "../../../src/server/execution/stream-client.ts";
import type { Peer } from "../node.ts";
import type { Random } from "../random.ts";
import { encodeRequest } from "../resp.ts";

export type Words = readonly (string | number)[];

/** Yields requests that create `count` small keys of mixed types, and three large keys. */
export function* mixedKeys(count: number, random: Random): Generator<Words> {
  for (let i = 0; i < count; i++) {
    const words = Array.from({ length: 1 + random.below(8) }, () => `${random.below(1e6)}`);
    const key = `key:${i}`;
    yield random.pick<Words>([
      ["SET", key, "v".repeat(random.below(200))],
      ["SET", key, i, "PX", 1e9 + i],
      ["RPUSH", key, ...words],
      ["SADD", key, ...words],
      ["HSET", key, ...words.flatMap((word) => [word, `of ${word}`])],
      ["ZADD", key, ...words.flatMap((word) => [Number(word) / 7, `m${word}`])],
    ]);
  }
  yield ["SET", "long", "0123456789abcdef".repeat(60_000)];
  yield ["RPUSH", "list", ...Array.from({ length: 300 }, (_, i) => `${i}`.padEnd(3000, "x"))];
  yield ["HSET", "hash", ...Array.from({ length: 40_000 }, (_, i) => i)];
}

export function runAll(peer: Peer, requests: Iterable<Words>): void {
  let chunk: Buffer[] = [];
  for (const request of requests) {
    chunk.push(encodeRequest(request));
    if (chunk.length === 500) peer.mustChunk(Buffer.concat(chunk.splice(0)));
  }
  peer.mustChunk(Buffer.concat(chunk));
}

/**
 * Returns a client whose requests run in the node's staging database, like requests from a migration source.
 * The staging database holds imported keys until the node owns their slots. A request that cannot run fails
 * the test.
 */
export function streamTo(node: Node): ClientConnection {
  const stream = createStreamClient(node.clients, unconnected(), {
    failed: (text) => {
      if (text !== NO_SUCH_KEY.message) throw new Error(`a command in the migration stream failed: ${text}`);
    },
    stopped: (what) => {
      throw new Error(`the migration stream contains ${what}`);
    },
  });
  stream.database = IMPORTING_DATABASE;
  return stream;
}

/** Returns an RDB snapshot of all the node's data. */
export function rdbOf(node: Node): Buffer {
  const pieces: Uint8Array[] = [];
  const writer = new RdbWriter(
    (crc, bytes) => node.layers.base.rdb.crc64(crc, bytes),
    (piece) => void pieces.push(piece.slice()),
    node.layers.persistence.snapshots.oldestVersion("redis"),
  );
  new Snapshot(node.layers.persistence.snapshots.source, writer, {
    createdAtMs: 0,
    usedMemory: 0,
    aofBase: false,
  }).complete();
  return Buffer.concat(pieces);
}
