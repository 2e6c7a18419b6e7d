// Computes the digest of a stream: its entries, its last ID, and its consumer groups with their last delivered IDs
// and pending entries. The digest leaves out what a correct copy need not preserve: the times of deliveries, the counters
// that older RDB versions lack, the layout of the nodes, and consumers without pending entries, which not every server
// replicates.
import { type EngineCommand, engine } from "../../engine/exports.ts";
import type { Word } from "../../engine/inner.ts";
import { byteText, bytesOf } from "../../resp/byte-text.ts";
import { fieldsOf, ReplyReader, type ReplyValue } from "../../resp/reply-reader.ts";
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
  // The engine lists groups by name.
  for (const group of rowsOf(ask(engine.xinfogroups, ["XINFO", "GROUPS", key], 2)).map(fieldsOf)) {
    const name = bytesOfReply(group.get("name"));
    digest.mixBytes(name).mixBytes(bytesOfReply(group.get("last-delivered-id")));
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
      digest.mixBytes(bytesOfReply(id)).mixBytes(bytesOfReply(owner)).mixNumber(Number(deliveries));
    return rows[PAGE_SIZE - 1]?.[0] as string | undefined;
  });
  return digest;
}

/** @param readPage returns the last ID of a full page, and otherwise undefined */
function forEachPage(readPage: (start: string) => string | undefined): void {
  let lastId = readPage("-");
  while (lastId !== undefined && lastId !== GREATEST_ID) lastId = readPage(`(${lastId}`);
}

function rowsOf(reply: Uint8Array): readonly (readonly ReplyValue[])[] {
  const reader = new ReplyReader();
  reader.feed(reply);
  return reader.next(byteText) as readonly (readonly ReplyValue[])[];
}

const bytesOfReply = (text: ReplyValue | undefined): Uint8Array => bytesOf(String(text ?? ""));
