// Formats subkey notifications, which name the fields that a hash command has changed.
import { byteText } from "../../base/byte-text.ts";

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

const withLength = (text: string): string => `${text.length}:${text}`;

/** Yields the messages that `classes` enables, with one character per byte. */
export function* subkeyMessages(
  change: FieldChange,
  classes: string,
): Iterable<[channel: string, payload: string]> {
  const { database, event } = change;
  const key = byteText(change.key);
  const fields = change.fields.map((field) => byteText(field));
  const list = fields.map(withLength).join(",");
  if (classes.includes("S")) yield [`__subkeyspace@${database}__:${key}`, `${event}|${list}`];
  if (classes.includes("T")) yield [`__subkeyevent@${database}__:${event}`, `${withLength(key)}|${list}`];
  // A line feed separates the key from the field, so a key that contains one would be ambiguous.
  if (classes.includes("I") && !key.includes("\n"))
    for (const field of fields) yield [`__subkeyspaceitem@${database}__:${key}\n${field}`, event];
  if (classes.includes("V")) yield [`__subkeyspaceevent@${database}__:${event}|${key}`, list];
}
