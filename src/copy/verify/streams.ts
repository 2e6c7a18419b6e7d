// Computes the digest of a stream: its entries, its last ID, and its consumer groups with their last delivered IDs
// and pending entries. The digest leaves out what a correct copy need not preserve: the times of deliveries, the counters
// that older RDB versions lack, the layout of the nodes, and consumers without pending entries, which not every server
// replicates. It includes counters from 2^53 up, which no old RDB version explains and a copy can round.
import { bytesOf } from "../../base/byte-text.ts";
import { bulkOf, fieldOf, itemsOf, textOf } from "../../client/replies.ts";
import { type EngineCommand, engine } from "../../engine/exports.ts";
import type { Word } from "../../engine/inner.ts";
import { type RawReply, ReplyReader } from "../../resp/reply-reader.ts";
import { RespCursor } from "../resp-cursor.ts";
import { Digest } from "./digest.ts";

/** Runs a command in the engine. The reply is valid until the next call. */
export type Ask = (command: EngineCommand, words: readonly Word[], keyAt: number) => Uint8Array;

const PAGE_SIZE = 128;
/** A range cannot start after this ID. */
const GREATEST_ID = `${2n ** 64n - 1n}-${2n ** 64n - 1n}`;

/** The parts of a large stream that its skeleton lacks (see source/stream-pieces.ts). */
export interface StreamBody {
  readonly lastId: Uint8Array;
  readonly entries: Digest;
}

export function digestStream(
  ask: Ask,
  key: Uint8Array,
  lastId: Uint8Array,
  entries = digestEntries(ask, key),
): Digest {
  const digest = new Digest().mixBytes(lastId).mixDigest(entries);
  const info = parse(ask(engine.xinfostream, ["XINFO", "STREAM", key], 2));
  digest.mixBytes(largeCounter(fieldOf(info, "entries-added")));
  // The engine lists groups by name.
  for (const group of rowsOf(ask(engine.xinfogroups, ["XINFO", "GROUPS", key], 2))) {
    const name = bulkOf(fieldOf(group, "name"));
    digest.mixBytes(name).mixBytes(bulkOf(fieldOf(group, "last-delivered-id")));
    digest.mixBytes(largeCounter(fieldOf(group, "entries-read")));
    digest.mixDigest(digestPending(ask, key, name));
  }
  return digest;
}

function digestEntries(ask: Ask, key: Uint8Array): Digest {
  const digest = new Digest();
  forEachPage((start) => {
    const cursor = new RespCursor(
      ask(engine.xrange, ["XRANGE", key, start, "+", "COUNT", `${PAGE_SIZE}`], 1),
    );
    const entries = cursor.nextArray();
    let lastId: string | undefined;
    for (let i = 1; i <= entries; i++) {
      cursor.nextArray();
      digest.mixBytes(cursor.nextBulk().bytes, cursor.from, cursor.to);
      if (i === PAGE_SIZE) lastId = cursor.text();
      const words = cursor.nextArray();
      digest.mixNumber(words);
      for (let j = 0; j < words; j++) digest.mixBytes(cursor.nextBulk().bytes, cursor.from, cursor.to);
    }
    return lastId;
  });
  return digest;
}

function digestPending(ask: Ask, key: Uint8Array, group: Uint8Array): Digest {
  const digest = new Digest();
  forEachPage((start) => {
    const rows = rowsOf(ask(engine.xpending, ["XPENDING", key, group, start, "+", `${PAGE_SIZE}`], 1));
    for (const [id, owner, , deliveries] of rows)
      digest
        .mixBytes(bulkOf(id))
        .mixBytes(bulkOf(owner))
        .mixBytes(bytesOf(String(deliveries)));
    return rows.length === PAGE_SIZE ? textOf(rows.at(-1)![0]) : undefined;
  });
  return digest;
}

/** @param readPage returns the last ID of a full page, and otherwise undefined */
function forEachPage(readPage: (start: string) => string | undefined): void {
  let lastId = readPage("-");
  while (lastId !== undefined && lastId !== GREATEST_ID) lastId = readPage(`(${lastId}`);
}

const parse = (reply: Uint8Array): RawReply => new ReplyReader(reply).nextRaw(() => {})!;

const rowsOf = (reply: Uint8Array): (readonly RawReply[])[] => itemsOf(parse(reply)).map(itemsOf);

/** Returns no bytes for a counter below 2^53. */
const largeCounter = (reply: RawReply | undefined): Uint8Array =>
  bytesOf(typeof reply === "string" ? reply : "");
