// Tracks the unfinished calls of `command()` and `fill()`, which must run before a later `reset`, `snapshot` or `restore`.
import { pause } from "../../io/clock.ts";
import type { EmbeddedNode } from "../nodes/node.ts";

/** How often a wait polls for one call. It counts polls, so that a stall does not end the wait. */
const MAX_POLLS = 500;

export interface Call {
  /** Any node of the call's handle. */
  readonly node: EmbeddedNode;
  /** True while the call waits for something that only a later call may do, as BLPOP does. */
  isBlocked: boolean;
  /** Number of retries and of partial results so far. */
  steps: number;
}

const unfinished = new Set<Call>();

export async function trackCall<T>(node: EmbeddedNode, work: (call: Call) => Promise<T>): Promise<T> {
  const call = { node, isBlocked: false, steps: 0 };
  unfinished.add(call);
  return await node.waitFor(work(call)).finally(() => unfinished.delete(call));
}

export const isUnfinished = (call: Call): boolean => unfinished.has(call);

export const unfinishedCallsOn = (nodes: readonly EmbeddedNode[]): readonly Call[] =>
  [...unfinished].filter(({ node }) => nodes.includes(node));

/**
 * Waits for the calls, except for blocked ones. Gives up on a call that stays unanswered, for example because of
 * `slowOn`: only a reset may be able to end that wait.
 * @param isPatient true to keep waiting for a call that is taking steps
 */
export async function untilCallsRun(calls: readonly Call[], isPatient: boolean): Promise<void> {
  for (const call of calls) {
    for (let polls = 0; unfinished.has(call) && !call.isBlocked; polls++) {
      if (polls === MAX_POLLS) return;
      const { steps } = call;
      await pause(1);
      if (isPatient && call.steps > steps) polls = 0;
    }
  }
}
