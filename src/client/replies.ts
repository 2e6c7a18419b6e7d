// Checks the form of replies, and reads the replies that several tools request.
import { byteText } from "../base/byte-text.ts";
import { ReplyError } from "../resp/errors.ts";
import { fieldsOf, type RawReply, type ReplyValue } from "../resp/reply-reader.ts";
import { OperatorError } from "./errors.ts";

export const isError = (reply: RawReply | undefined): reply is ReplyError => reply instanceof ReplyError;

/** Returns true if the server lacks the command, or denies it to the user. */
export const isRefusal = (reply: RawReply | undefined): reply is ReplyError =>
  isError(reply) && /^(NOPERM|ERR) /.test(reply.message);

export const isUnknownCommand = (reply: RawReply | undefined): boolean =>
  isError(reply) && /^ERR unknown command/i.test(reply.message);

export function itemsOf(reply: RawReply | undefined): readonly RawReply[] {
  if (!Array.isArray(reply)) throw new OperatorError("the server's reply is not an array");
  return reply as readonly RawReply[];
}

export function bulkOf(reply: RawReply | undefined): Uint8Array {
  if (!(reply instanceof Uint8Array)) throw new OperatorError("the server's reply is not a string");
  return reply;
}

/** Returns a bulk string or a status as a byte string. */
export const textOf = (reply: RawReply | undefined): string =>
  typeof reply === "string" ? reply : byteText(bulkOf(reply));

/** Returns the value of a field in a flat array of names and values. */
export const fieldOf = (map: RawReply, name: string): RawReply | undefined =>
  itemsOf(map).find((_, i, items) => i % 2 === 1 && textOf(items[i - 1]) === name);

/** Returns the code of each library by name, from a reply to FUNCTION LIST WITHCODE. */
export function librariesIn(reply: RawReply): ReadonlyMap<string, string> {
  const text = (library: RawReply, name: string): string => textOf(fieldOf(library, name));
  return new Map(itemsOf(reply).map((each) => [text(each, "library_name"), text(each, "library_code")]));
}

const numberOf = (reply: RawReply | undefined): number =>
  Number(reply instanceof Uint8Array ? byteText(reply) : reply);

/** Returns the Unix milliseconds in a reply to TIME, which may contain strings or integers. Otherwise NaN. */
export const timeMsIn = (reply: RawReply | undefined): number =>
  Array.isArray(reply) ? numberOf(reply[0]) * 1000 + numberOf(reply[1]) / 1000 : NaN;

const listOf = (reply: ReplyValue | undefined): readonly ReplyValue[] => (Array.isArray(reply) ? reply : []);

/** Returns one field of the nodes in a reply to CLUSTER SHARDS, by node ID. Omits empty values. */
export function nodeFieldIn(shards: ReplyValue | undefined, name: string): Map<string, string> {
  const values = new Map<string, string>();
  for (const node of listOf(shards).flatMap((shard) => listOf(fieldsOf(shard).get("nodes")))) {
    const fields = fieldsOf(node);
    const value = String(fields.get(name) ?? "");
    if (value !== "") values.set(String(fields.get("id")), value);
  }
  return values;
}
