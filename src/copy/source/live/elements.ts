// Reads the elements of a large value in steps, and converts elements to the commands that recreate a value.
import { joinBytes } from "../../../base/copies.ts";
import type { Request } from "../../../client/command-link.ts";
import { bulkOf, itemsOf, textOf } from "../../../client/replies.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import type { SplittableType } from "../../model.ts";

/** The size that one step aims at. */
const STEP_BYTES = 524_288;
export const MAX_STEP_ELEMENTS = 4096;

export interface ValueQueries {
  readonly key: Uint8Array;
  /** Rejects on an error reply. */
  ask(request: Request): Promise<RawReply>;
  /** Returns the reply to HPEXPIRETIME, or undefined if the server has no field expiries. */
  fieldExpiries(fields: readonly Uint8Array[]): Promise<readonly RawReply[] | undefined>;
}

/** Yields encoded commands. */
export type Steps = AsyncGenerator<Uint8Array>;

export function stepsOf(type: SplittableType, value: ValueQueries): Steps {
  if (type === "string") return stringSteps(value);
  return type === "list" ? listSteps(value) : scanSteps(type, value);
}

/** Adapts the number of elements per step to the size of the last reply. */
export function nextCount(count: number, elements: readonly Uint8Array[]): number {
  const bytes = elements.reduce((sum, { length }) => sum + length, 1);
  return Math.min(MAX_STEP_ELEMENTS, 2 * count, Math.ceil((count * STEP_BYTES) / bytes));
}

async function* stringSteps({ key, ask }: ValueQueries): Steps {
  for (let at = 0; ; at += STEP_BYTES) {
    const part = bulkOf(await ask(["GETRANGE", key, at, at + STEP_BYTES - 1]));
    if (part.length > 0 || at === 0) yield encodeRequest(["APPEND", key, part]);
    if (part.length < STEP_BYTES) return;
  }
}

async function* listSteps({ key, ask }: ValueQueries): Steps {
  for (let at = 0, count = 1; ;) {
    const elements = itemsOf(await ask(["LRANGE", key, at, at + count - 1])).map(bulkOf);
    if (elements.length > 0) yield addition("list", key, elements);
    if (elements.length < count) return;
    at += count;
    count = nextCount(count, elements);
  }
}

const SCAN_COMMANDS = { set: "SSCAN", zset: "ZSCAN", hash: "HSCAN" } as const;

async function* scanSteps(type: keyof typeof SCAN_COMMANDS, value: ValueQueries): Steps {
  const { key, ask } = value;
  let [cursor, count] = ["0", 1];
  do {
    const [next, items] = itemsOf(await ask([SCAN_COMMANDS[type], key, cursor, "COUNT", count]));
    const elements = itemsOf(items).map(bulkOf);
    cursor = textOf(next);
    count = nextCount(count, elements);
    if (elements.length === 0) continue;
    if (type !== "hash") yield addition(type, key, elements);
    else yield hashAddition(key, elements, await value.fieldExpiries(fieldsIn(elements)));
  } while (cursor !== "0");
}

export function addition(
  type: "list" | "set" | "zset",
  key: Uint8Array,
  elements: readonly Uint8Array[],
): Uint8Array {
  if (type !== "zset") return encodeRequest([type === "list" ? "RPUSH" : "SADD", key, ...elements]);
  // A reply has each member before its score, and ZADD takes the score first.
  return encodeRequest(["ZADD", key, ...elements.map((_, i) => elements[i ^ 1]!)]);
}

export const fieldsIn = (pairs: readonly Uint8Array[]): Uint8Array[] => pairs.filter((_, i) => i % 2 === 0);

/**
 * Returns no bytes if none of the fields exists any longer.
 * @param pairs alternating fields and values
 * @param reply the reply to HPEXPIRETIME for these fields
 */
export function hashAddition(
  key: Uint8Array,
  pairs: readonly Uint8Array[],
  reply: readonly RawReply[] = [],
): Uint8Array {
  const expiries = reply.map(Number);
  // -2 marks a field that has expired or was deleted since its value was read.
  const kept = pairs.filter((_, i) => expiries[i >> 1] !== -2);
  const expiring = expiries.flatMap((atMs, i) =>
    atMs < 0 ? [] : encodeRequest(["HPEXPIREAT", key, atMs, "FIELDS", 1, pairs[2 * i]!]),
  );
  return joinBytes(kept.length === 0 ? [] : [encodeRequest(["HSET", key, ...kept]), ...expiring]);
}
