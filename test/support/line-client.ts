// A client of a bare node that takes requests as lines with redis-cli's quoting, and returns decoded replies.
import { splitWords } from "../../src/base/words.ts";
import type { Node } from "../../src/server/node.ts";
import { Peer } from "./node.ts";
import { plain, type Plain, ReplyReader } from "./resp.ts";

export interface LineClient {
  /** Sends requests that are separated by "; ", and returns the last reply. An error reply starts with "-". */
  ask(lines: string): Plain;
  /** Like `ask`, but throws if a reply is an error. */
  must(lines: string): Plain;
  /** Returns and clears the messages that arrived between requests. */
  takeMessages(): Plain[];
}

function decode(output: string): Plain[] {
  const reader = new ReplyReader();
  reader.feed(Buffer.from(output, "latin1"));
  const values: Plain[] = [];
  for (let reply = reader.next(); reply !== undefined; reply = reader.next()) values.push(plain(reply.value));
  return values;
}

export function lineClient(node: Node): LineClient {
  const peer = new Peer(node);
  const sender =
    (method: "ask" | "must") =>
    (lines: string): Plain =>
      lines
        .split(/;\s+/)
        .flatMap((line) => decode(peer[method](...splitWords(line)!)))
        .at(-1)!;
  return { ask: sender("ask"), must: sender("must"), takeMessages: () => decode(peer.takeOutput()) };
}
