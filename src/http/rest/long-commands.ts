// Runs the commands that have a tail (json-request.ts) without decoding all of their arguments at once.
import { lowerAscii } from "../../base/ascii.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { isPinnedIn } from "../../proxy/upstream/merged/master-infos.ts";
import { StreamedRequest } from "../../proxy/upstream/streamed-request.ts";
import { bulkBytes, writeAscii } from "../../resp/encode.ts";
import { wrongArgumentCount } from "../../resp/errors.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";
import { errorLine } from "../../resp/reply.ts";
import type { Arguments, Words } from "./json-request.ts";
import type { RequestStep } from "./planner.ts";
import type { PoolClient } from "./pool-client.ts";
import { arrayText, bulkText } from "./resp-text.ts";

/** Even, so that MSET's pairs stay together. */
const SLICE_WORDS = 4096;

/** Yields all words after the name. */
function* slicesOf(words: Arguments): Generator<Words> {
  yield words.slice(1);
  for (let rest = words; rest.tail !== undefined;) yield (rest = rest.tail.take(SLICE_WORDS));
}

function* chunksOf(words: Arguments): Generator<Uint8Array> {
  yield bytesOf(`*${words.length + words.tail!.count}\r\n${bulkText(words[0]!)}`);
  const buffer = new GrowingBytes();
  for (const slice of slicesOf(words)) {
    buffer.end = 0;
    for (const word of slice) {
      buffer.reserve(bulkBytes(word.length));
      buffer.end = writeAscii(buffer.bytes, buffer.end, word);
    }
    yield buffer.bytes.subarray(0, buffer.end);
  }
}

/** The pool routes the request by its first words. The server checks the slots of the other keys. */
export function runStreamed(client: PoolClient, { words, text }: RequestStep): Promise<string> {
  const request = new StreamedRequest(bytesOf(text));
  request.chunks = () => chunksOf(words);
  return client.runStreamed(request);
}

/** Like `runStreamed`, but a command such as MGET is split if its keys are in several slots. */
export async function runLong(client: PoolClient, step: RequestStep): Promise<string> {
  const { words, splitStep } = step;
  if (splitStep === 0 || isPinnedIn(client.pool.set, client.profile.database) || hasOneSlot(client, step))
    return await runStreamed(client, step);
  // If a key has no value, no part may run.
  if ((words.length + words.tail!.count - 1) % splitStep !== 0)
    return errorLine(wrongArgumentCount(lowerAscii(words[0]!)).message);
  const replies: string[] = [];
  for (const slice of slicesOf(words)) replies.push(await client.run(arrayText([words[0]!, ...slice]), 1));
  const error = replies.find((reply) => reply[0] === "-");
  if (error !== undefined || replies[0]![0] === "+") return error ?? replies[0]!;
  // The parts are all integers or all arrays, so their first lines add up.
  const sum = replies.reduce((total, reply) => total + parseInt(reply.slice(1), 10), 0);
  return `${replies[0]![0]}${sum}\r\n${replies.map((reply) => reply.slice(reply.indexOf("\n") + 1)).join("")}`;
}

function hasOneSlot({ pool }: PoolClient, { words, splitStep }: RequestStep): boolean {
  const slotOf = (key: string): number => pool.set.partitionOf(bytesOf(key), 0, key.length);
  const slot = slotOf(words[1]!);
  for (const slice of slicesOf(words))
    if (slice.some((key, i) => i % splitStep === 0 && key !== words[1] && slotOf(key) !== slot)) return false;
  return true;
}
