// Helpers for requests that a bare node (node.ts) prepares in steps. With the debug engine, one small step runs per
// event-loop iteration.
import type { Node } from "../../src/server/node.ts";
import { Peer } from "./node.ts";
import { type Plain, plain, ReplyReader } from "./resp.ts";

/** A script that gives the group `g` of KEYS[1] more pending entries than the release engine handles in one step. */
export const PENDING_STREAM = `
for i = 1, 50000 do redis.call('XADD', KEYS[1], i, 'f', 'v') end
redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0)
redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEYS[1], '>')`;

export const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export function repliesOf(output: string): Plain[] {
  const reader = new ReplyReader();
  reader.feed(Buffer.from(output, "latin1"));
  const replies: Plain[] = [];
  for (let reply = reader.next(); reply !== undefined; reply = reader.next())
    replies.push(plain(reply.value));
  return replies;
}

/**
 * Waits for the peer's next output, and returns it with the number of iterations that it took.
 * @param between runs before each iteration
 */
export async function untilOutput(
  peer: Peer,
  between: (iteration: number) => void = () => {},
): Promise<{ output: string; iterations: number }> {
  for (let iterations = 0; iterations < 100_000; iterations++) {
    if (peer.peek() !== "") return { output: peer.takeOutput(), iterations };
    between(iterations);
    await nextIteration();
  }
  throw new Error("no reply after 100000 event-loop iterations");
}

/** Sends a request whose words are separated by spaces, and waits for its reply. */
export async function run(peer: Peer, line: string): Promise<Plain> {
  peer.submit(...line.split(" "));
  return repliesOf((await untilOutput(peer)).output)[0]!;
}

/** Starts to read a node's log. The result returns the records since its last call. */
export function readLog({ backlog }: Node): () => Buffer {
  const reader = backlog.open("test")!;
  return () => {
    const records = Buffer.concat(backlog.peekAll(reader));
    backlog.advance(reader, records.length);
    return records;
  };
}

/** Runs log records on another node. Throws if one of them fails. */
export async function replay(node: Node, records: Buffer): Promise<void> {
  const peer = new Peer(node);
  let output = peer.chunk(Buffer.concat([records, Buffer.from("ECHO done\r\n")]));
  while (!output.endsWith("done\r\n")) output += (await untilOutput(peer)).output;
  peer.close();
  const [error] = /^-.*/m.exec(output) ?? [];
  if (error !== undefined) throw new Error(`a record has failed: ${error}`);
}
