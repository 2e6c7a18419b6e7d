// Counts the elements of a value that is written in pieces. If the target evicts the key between two pieces, the later
// pieces create it again, and only its length shows that the start is missing.
import type { PiecesType } from "../model.ts";
import { CommandCursor } from "../resp-cursor.ts";

export const LENGTH_COMMANDS: Readonly<Record<PiecesType, string>> = {
  string: "STRLEN",
  list: "LLEN",
  set: "SCARD",
  zset: "ZCARD",
  hash: "HLEN",
  stream: "XLEN",
};

/** Returns the length that the commands add for good, which excludes the fields that can expire. */
export function addedLength(requests: Uint8Array): number {
  let length = 0;
  for (const cursor = new CommandCursor(requests); cursor.nextCommand();) {
    const name = cursor.text();
    cursor.nextArgument(); // the key
    if (name === "RPUSH" || name === "SADD") length += cursor.argumentsLeft;
    else if (name === "HSET" || name === "ZADD") length += cursor.argumentsLeft / 2;
    else if (name === "XADD") length++;
    else if (name === "APPEND" && cursor.nextArgument()) length += cursor.to - cursor.from;
    // The fields follow the time, the word FIELDS and their number.
    else if (name === "HPEXPIREAT") length -= cursor.argumentsLeft - 3;
  }
  return length;
}
