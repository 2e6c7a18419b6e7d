// Implements `command()`: validates a request, and runs the requests of one handle in the order of the calls. The
// code that routes and sends them is imported on first use, to keep it out of the start time.
import { processMs, Sequence, untilSoon } from "../io/clock.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import type { CommandReply } from "./api.ts";
import { type CommandMethods, commandMethods } from "./command-methods.ts";
import { dataNodesOf, type HandleNodes } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { type Call, trackCall, untilCallsRun } from "./requests/calls.ts";
import type { RequestListener } from "./requests/request.ts";
import { readString } from "./validation/arguments.ts";
import { invalid, typeOf } from "./validation/values.ts";

/** Requests need no I/O, so a long series of them would starve the event loop. It yields after this time. */
const TIME_SLICE_MS = 2;

type Send = (request: Uint8Array, database: number, listener: RequestListener) => Promise<CommandReply>;

const queues = new WeakMap<HandleNodes | EmbeddedNode, { queue: Sequence; loaded: Promise<Send> }>();
/** Resolves when the code for all calls so far has been loaded. */
let loading: Promise<unknown> | undefined;
let yieldedAtMs = 0;

export const commandMethodsOf = (deployment: HandleNodes): CommandMethods =>
  commandMethods((database, words) => enqueue(deployment, dataNodesOf(deployment)[0]!, database, words));

export const commandMethodsOn = (node: EmbeddedNode): CommandMethods =>
  commandMethods((database, words) => enqueue(node, node, database, words));

/** Only a cluster needs the proxy's code. */
async function loadSender(target: HandleNodes | EmbeddedNode): Promise<Send> {
  if ("kind" in target && target.kind === "cluster")
    return (await import("./requests/cluster/routing.ts")).runOnCluster.bind(undefined, target.cluster);
  return (await import("./requests/routing.ts")).runOnNode.bind(undefined, target);
}

async function enqueue(
  target: HandleNodes | EmbeddedNode,
  node: EmbeddedNode,
  database: number,
  words: readonly unknown[],
): Promise<CommandReply> {
  const request = encodeCall(words);
  const { queue, loaded } = queues.getOrInsertComputed(target, () => {
    const sender = loadSender(target);
    loading = Promise.all([loading, sender]).then(
      () => {},
      () => {},
    ); // the call reports a failure
    return { queue: new Sequence(), loaded: sender };
  });
  const run = async (call: Call, settle: (reply: Promise<CommandReply>) => void): Promise<void> => {
    const send = await loaded;
    if (processMs() - yieldedAtMs > TIME_SLICE_MS) {
      await untilSoon();
      yieldedAtMs = processMs();
    }
    await new Promise<void>((runNext) => {
      const onBlocked = (): void => {
        call.isBlocked = true;
        runNext();
      };
      const onRetry = (): void => {
        call.isBlocked = false;
        call.steps++;
      };
      const reply = send(request, database, { onBlocked, onRetry });
      settle(reply);
      reply.then(() => runNext(), runNext);
    });
  };
  return await trackCall(
    node,
    (call) => new Promise((resolve, reject) => void queue.run(() => run(call, resolve)).catch(reject)),
  );
}

/** Like `untilCallsRun`, but does not count the time that the first call needs to load its code. */
export async function untilCommandsRun(calls: readonly Call[], isPatient: boolean): Promise<void> {
  if (calls.length > 0) await loading;
  await untilCallsRun(calls, isPatient);
}

/** Encodes the arguments of `command()` as a request. Throws an ArgumentError. */
export const encodeCall = ([name, ...args]: readonly unknown[]): Uint8Array =>
  encodeRequest([readString("the command name", name), ...args.map(readArgument)]);

function readArgument(value: unknown, index: number): Part {
  if (typeof value === "string" || typeOf(value) === "Uint8Array") return value as Part;
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isNaN(value))) return String(value);
  throw invalid(
    `argument ${index + 1} of the command`,
    "a string, a number, a bigint or a Uint8Array",
    value,
  );
}
