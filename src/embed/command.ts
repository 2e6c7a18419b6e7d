// Implements `command()`: validates a request, and runs the requests of one handle in the order of the calls. The
// code that routes and sends them is imported on first use, to keep it out of the start time.
import { pause, processMs, Sequence, untilSoon } from "../io/clock.ts";
import { encodeRequest, type Part } from "../resp/encode.ts";
import type { CommandReply } from "./api.ts";
import { dataNodesOf, type Deployment } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import type * as Routing from "./requests/routing.ts";
import { invalid, readString, typeOf } from "./validation/arguments.ts";

/** Requests need no I/O, so a long series of them would starve the event loop. It yields after this time. */
const TIME_SLICE_MS = 2;

/** How often `untilCommandsRun` polls for one request. It counts polls, so that a stall does not end the wait. */
const MAX_POLLS = 500;

const queues = new WeakMap<Deployment | EmbeddedNode, Sequence>();
/** The calls that are queued, or that delay later calls. Each has a node of its handle. */
const pending = new Set<{ readonly node: EmbeddedNode }>();
let routing: Promise<typeof Routing> | undefined;
let yieldedAtMs = 0;

export const runCommand = (deployment: Deployment, request: readonly unknown[]): Promise<CommandReply> =>
  enqueue(deployment, dataNodesOf(deployment)[0]!, request);

export const runCommandOn = (node: EmbeddedNode, request: readonly unknown[]): Promise<CommandReply> =>
  enqueue(node, node, request);

async function enqueue(
  target: Deployment | EmbeddedNode,
  node: EmbeddedNode,
  [name, ...args]: readonly unknown[],
): Promise<CommandReply> {
  const request = encodeRequest([readString("the command name", name), ...args.map(readArgument)]);
  const queue = queues.get(target) ?? new Sequence();
  queues.set(target, queue);
  const loaded = (routing ??= import("./requests/routing.ts"));
  const call = { node };
  pending.add(call);
  return await new Promise((resolve, reject) => {
    const run = async (): Promise<void> => {
      const { send } = await loaded;
      if (processMs() - yieldedAtMs > TIME_SLICE_MS) {
        await untilSoon();
        yieldedAtMs = processMs();
      }
      await new Promise<void>((runNext) => {
        void send(target, request, runNext).then(resolve, reject).finally(runNext);
      });
    };
    void queue
      .run(run)
      .catch(reject)
      .finally(() => pending.delete(call));
  });
}

/**
 * Waits for the earlier calls of `command()` on these nodes. Gives up on a request that stays unanswered, for example
 * because of `slowOn`: only a reset may be able to end that wait.
 */
export async function untilCommandsRun(nodes: readonly EmbeddedNode[]): Promise<void> {
  for (const call of [...pending].filter(({ node }) => nodes.includes(node))) {
    await routing;
    for (let polls = 0; pending.has(call); polls++) {
      if (polls === MAX_POLLS) return;
      await pause(1);
    }
  }
}

function readArgument(value: unknown, index: number): Part {
  if (typeof value === "string" || typeOf(value) === "Uint8Array") return value as Part;
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isNaN(value))) return String(value);
  throw invalid(
    `argument ${index + 1} of the command`,
    "a string, a number, a bigint or a Uint8Array",
    value,
  );
}
