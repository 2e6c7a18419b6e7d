// BITOP DIFF, DIFF1, ANDOR and ONE. The engine computes the result. Only Redis 8 has these operations, so
// this handler propagates commands that every replica can apply. It also runs any operation on a HyperLogLog, and
// propagates the result, because a replica may have that source in another encoding.
import type { Args } from "../../engine/args.ts";
import { LOOKUP_PEEK } from "../../engine/keys.ts";
import { bitopNeedsTwoSources } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Context } from "../context.ts";

/**
 * Equivalents in older operations. The destination starts as the OR of the sources after the first. Each step
 * then combines the destination with the first source. ONE has no such equivalent.
 */
const STEPS: Readonly<Record<string, readonly string[]>> = {
  ANDOR: ["AND"],
  DIFF: ["AND", "XOR"],
  DIFF1: ["OR", "XOR"],
};
/** A result up to this size is propagated by value even if it has an equivalent. */
const SMALL_RESULT_BYTES = 1024;
/** `propagate` takes its arguments on the call stack, which limits their number. */
const MAX_PROPAGATED_SOURCES = 4096;

export function bitop(ctx: Context, args: Args, reply: Reply): void {
  const { keys } = ctx;
  const operation = args.latin1(1).toUpperCase();
  const steps = STEPS[operation];
  const sourceCount = args.count - 3;
  if (steps !== undefined && sourceCount < 2) throw bitopNeedsTwoSources(operation);
  const isRepeatable = sourceCount <= MAX_PROPAGATED_SOURCES && !keys.values.hasHllSource();
  if (!keys.values.storeBitop()) return reply.integer(0);
  const destination = args.at(2);
  const first = args.at(3);
  const result = keys.string(destination, LOOKUP_PEEK);
  const hasEquivalent = steps !== undefined && isRepeatable && !keys.values.areEqual(destination, first);
  if (result === undefined) ctx.propagate("DEL", destination);
  else if (!hasEquivalent || result.length <= SMALL_RESULT_BYTES) ctx.propagate("SET", destination, result);
  else {
    const others = Array.from({ length: sourceCount - 1 }, (_, i) => args.at(4 + i));
    ctx.propagate("BITOP", "OR", destination, ...others);
    for (const step of steps) ctx.propagate("BITOP", step, destination, destination, first);
  }
  reply.integer(result?.length ?? 0);
}
