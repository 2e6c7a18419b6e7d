// Reads a small string, list, set, sorted set or hash. One command returns all elements, so they are from one moment.
// Each function yields its requests, receives their replies, and returns a function that passes the value to a sink.
import { bulkOf, itemsOf } from "../../../client/replies.ts";
import { addition, fieldsIn, hashAddition, MAX_STEP_ELEMENTS } from "../live/elements.ts";
import { inPieces, type Reading } from "./model.ts";

const COMMANDS = {
  list: ["LRANGE", 0, -1],
  set: ["SMEMBERS"],
  zset: ["ZRANGE", 0, -1, "WITHSCORES"],
} as const;

/** The size of a chunk is even, so pairs stay together. */
const chunksOf = <T>(items: readonly T[], size = MAX_STEP_ELEMENTS): T[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));

export function* readString(key: Uint8Array): Reading {
  const value = yield ["GET", key];
  return value === null ? "missing" : (source, sink) => sink.string(source, bulkOf(value));
}

export function* readCollection(type: keyof typeof COMMANDS, key: Uint8Array): Reading {
  const [command, ...options] = COMMANDS[type];
  const elements = itemsOf(yield [command, key, ...options]).map(bulkOf);
  const requests = chunksOf(elements).map((chunk) => addition(type, key, chunk));
  return requests.length === 0 ? "missing" : inPieces(type, requests);
}

export function* readHash(key: Uint8Array, hasFieldExpiries: boolean): Reading {
  const pairs = itemsOf(yield ["HGETALL", key]).map(bulkOf);
  if (pairs.length === 0) return "missing";
  const fields = fieldsIn(pairs);
  const reply = hasFieldExpiries ? yield ["HPEXPIRETIME", key, "FIELDS", fields.length, ...fields] : [];
  // For a key that has been deleted, some servers do not reply with one number per field.
  if (hasFieldExpiries && (reply === null || itemsOf(reply).length !== fields.length)) return "emptied";
  const expiries = chunksOf(itemsOf(reply), MAX_STEP_ELEMENTS / 2);
  const requests = chunksOf(pairs)
    .map((chunk, i) => hashAddition(key, chunk, expiries[i]))
    .filter(({ length }) => length > 0);
  return requests.length === 0 ? "emptied" : inPieces("hash", requests);
}
