// Runs the steps of a pipeline or a transaction. The results are RESP replies in a byte string.
import { pause } from "../../io/clock.ts";
import { ReplyError } from "../../resp/errors.ts";
import { errorLine } from "../../resp/reply.ts";
import { isCluster } from "./backend.ts";
import { MAX_RELOCATIONS, RELOCATE_INTERVAL_MS } from "./cluster-request.ts";
import { runLong, runStreamed } from "./long-commands.ts";
import type { RequestStep, Step } from "./planner.ts";
import type { PoolClient } from "./pool-client.ts";
import { arrayText } from "./resp-text.ts";

const MULTI = arrayText(["MULTI"]);
const EXEC = arrayText(["EXEC"]);
/** The proxy's replies before that to EXEC. */
const ACCEPTED = /\+(?:OK|QUEUED)\r\n/y;

/** The words of tails that are decoded together. A longer tail is streamed. */
const MAX_BATCH_WORDS = 16_384;

export const tailLength = ({ words }: RequestStep): number => words.tail?.count ?? 0;

/** Resolves to one reply per step. */
export async function runPipeline(client: PoolClient, steps: readonly Step[]): Promise<string> {
  let replies = "";
  for (let at = 0; at < steps.length;) {
    const step = steps[at]!;
    const end = step.kind === "request" ? endOfBatch(steps, at, isCluster(client.pool)) : at + 1;
    if (step.kind === "refusal") replies += errorLine(step.error.message);
    else if (step.kind === "extension") replies += await step.run(client).catch(errorReply);
    else if (tailLength(step) > MAX_BATCH_WORDS) replies += await runLong(client, step);
    else replies += await client.run(textOf(steps.slice(at, end) as RequestStep[]), end - at);
    at = end;
  }
  return replies;
}

/**
 * Returns the end of the requests that can be sent together. In a cluster, a redirected request can be overtaken
 * by a later one, so a batch contains only commands for different single keys.
 */
function endOfBatch(steps: readonly Step[], from: number, canRedirect: boolean): number {
  const keys = canRedirect ? new Set<string>() : undefined;
  for (let at = from, wordCount = 0; ; at++) {
    const step = steps[at];
    if (step?.kind !== "request") return at;
    if ((wordCount += tailLength(step)) > MAX_BATCH_WORDS) return Math.max(at, from + 1);
    if (keys === undefined) continue;
    if (step.key === undefined || keys.has(step.key)) return Math.max(at, from + 1);
    keys.add(step.key);
  }
}

function textOf(requests: readonly RequestStep[]): string {
  let text = "";
  for (const { words, text: head } of requests)
    text += words.tail === undefined ? head : arrayText([...words, ...words.tail.take(Infinity)]);
  return text;
}

function errorReply(error: unknown): string {
  if (error instanceof ReplyError) return errorLine(error.message);
  throw error;
}

const discarded = (reason: string): string =>
  errorLine(`EXECABORT Transaction discarded because of: ${reason}`);

/** If the master of a cluster is unreachable, waits for a failover, as a single command does. */
async function sendTransaction(client: PoolClient, requests: readonly RequestStep[]): Promise<string> {
  for (let relocations = 0; ; relocations++) {
    client.queueError = undefined;
    client.isTransactionUnsent = false;
    const replies = requests.some(tailLength)
      ? await sendStreamed(client, requests)
      : await client.run(MULTI + textOf(requests) + EXEC, requests.length + 2);
    if (!client.isTransactionUnsent || !isCluster(client.pool) || relocations === MAX_RELOCATIONS)
      return replies;
    await pause(RELOCATE_INTERVAL_MS);
  }
}

/** The pool queues the commands itself, so only EXEC waits for a server. */
async function sendStreamed(client: PoolClient, requests: readonly RequestStep[]): Promise<string> {
  let replies = await client.run(MULTI, 1);
  for (const step of requests)
    replies += await (tailLength(step) > 0 ? runStreamed(client, step) : client.run(step.text, 1));
  return replies + (await client.run(EXEC, 1));
}

/** Resolves to the reply to EXEC. If the transaction is discarded, the error names the cause. */
export async function runTransaction(client: PoolClient, steps: readonly Step[]): Promise<string> {
  const requests: RequestStep[] = [];
  for (const step of steps) {
    if (step.kind === "refusal") return discarded(step.error.message);
    if (step.kind === "extension")
      return discarded(`ERR this form of '${step.name}' cannot run in a transaction`);
    requests.push(step);
  }
  const replies = await sendTransaction(client, requests);
  let at = 0;
  for (ACCEPTED.lastIndex = 0; ACCEPTED.test(replies);) at = ACCEPTED.lastIndex;
  if (replies[at] !== "-") return replies.slice(at);
  const error = replies.slice(at + 1, replies.indexOf("\r\n", at));
  if (error.startsWith("EXECABORT "))
    return client.queueError === undefined ? errorLine(error) : discarded(client.queueError);
  const isLast = at + errorLine(error).length === replies.length;
  return isLast ? errorLine(error) : discarded(error);
}
