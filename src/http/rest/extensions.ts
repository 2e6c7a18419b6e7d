// The commands that the HTTP API implements itself: Upstash's additions.
import { lowerAscii } from "../../base/ascii.ts";
import { textOrBytes, toUnicode } from "../../base/byte-text.ts";
import { ReplyError, wrongArgumentCount } from "../../resp/errors.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import type { Words } from "./json-request.ts";
import { shaOf } from "./key-locking.ts";
import type { PoolClient } from "./pool-client.ts";
import { arrayText, bulkText, parseReplies } from "./resp-text.ts";
import type { Tokens } from "./tokens.ts";

/** Resolves to one RESP reply, or rejects with a ReplyError. */
export type Extension = (client: PoolClient) => Promise<string>;

/** Throws the first error reply. */
function valuesOf(replies: string): readonly ReplyValue[] {
  const values = parseReplies(replies);
  for (const value of values) if (value instanceof ReplyError) throw value;
  return values;
}

const ask = async (client: PoolClient, words: Words): Promise<ReplyValue> =>
  valuesOf(await client.run(arrayText(words), 1))[0]!;

export const restToken =
  (tokens: Tokens, words: Words): Extension =>
  async (client) => {
    const [, , username, password] = words;
    if (username === undefined || password === undefined || words.length > 4)
      throw wrongArgumentCount("acl|resttoken");
    // Without this permission check, any token could obtain one for a user that has no password.
    await ask(client, ["ACL", "GETUSER", username]);
    return bulkText(await tokens.issue({ username: toUnicode(username), password: textOrBytes(password) }));
  };

/** Returns undefined unless the SCAN request has WITHTYPE, which adds each key's type after the key. */
export function scanWithType(words: Words): Extension | undefined {
  let at = 2;
  while (at < words.length && lowerAscii(words[at]!) !== "withtype") at += 2; // other options have a value
  if (at >= words.length) return undefined;
  return async (client) => {
    const [cursor, keys] = (await ask(client, words.toSpliced(at, 1))) as readonly [string, Words];
    const requests = keys.map((key) => arrayText(["TYPE", key])).join("");
    const types = keys.length === 0 ? [] : valuesOf(await client.run(requests, keys.length));
    const pairs = keys.flatMap((key, i) => (types[i] === "none" ? [] : [key, String(types[i])]));
    return `*2\r\n${bulkText(cursor)}${arrayText(pairs)}`;
  };
}

/** Loads a rewritten script, and replies with the SHA1 of the original. */
export const loadRewritten =
  (original: Words, rewritten: Words): Extension =>
  async (client) => {
    await ask(client, rewritten);
    return bulkText(shaOf(original[2]!));
  };
