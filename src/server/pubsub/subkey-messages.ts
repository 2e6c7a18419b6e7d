// Formats subkey notifications, which name the fields that a hash command has changed.
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { MAX_TEXT_BYTES } from "../../commands/long-arguments.ts";

/** The kinds of channel, by their letter in `notify-keyspace-events`. */
export const SUBKEY_CLASSES = /[STIV]/;
/** All channels of subkey notifications start with this text. */
export const SUBKEY = "__subkey";

export interface FieldChange {
  readonly database: number;
  /** The event's name, such as `hset`. */
  readonly event: string;
  readonly key: Uint8Array;
  readonly fields: readonly Uint8Array[];
}

const LF = 10;
const [COMMA, BAR, NEWLINE] = [bytesOf(","), bytesOf("|"), bytesOf("\n")];

const withLength = (bytes: Uint8Array): Uint8Array[] => [bytesOf(`${bytes.length}:`), bytes];

/** Yields the messages that `classes` enables. It joins bytes, because the fields may not fit in a string. */
export function* subkeyMessages(
  { database, event, key, fields }: FieldChange,
  classes: string,
): Iterable<[channel: Uint8Array, payload: Uint8Array]> {
  const channelOf = (kind: string, ...parts: Uint8Array[]): Uint8Array =>
    joinBytes([bytesOf(`${SUBKEY}${kind}@${database}__:`), ...parts]);
  const name = bytesOf(event);
  const list = joinBytes(fields.flatMap((field) => [COMMA, ...withLength(field)])).subarray(1);
  if (classes.includes("S")) yield [channelOf("space", key), joinBytes([name, BAR, list])];
  if (classes.includes("T")) yield [channelOf("event", name), joinBytes([...withLength(key), BAR, list])];
  // A line feed separates the key from the field, so a key that contains one would be ambiguous.
  if (classes.includes("I") && !key.includes(LF))
    for (const field of fields)
      if (key.length + field.length <= MAX_TEXT_BYTES)
        yield [channelOf("spaceitem", key, NEWLINE, field), name];
  if (classes.includes("V")) yield [channelOf("spaceevent", name, BAR, key), list];
}
