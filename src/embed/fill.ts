// Implements `cluster.fill()`. The keys are written with ordinary SET commands, so they are replicated and
// persisted.
import { causeOf } from "../client/errors.ts";
import { CommandLink } from "../client/command-link.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS } from "./nodes/readiness.ts";
import type { Call } from "./requests/calls.ts";

/** Maximum number of requests in flight. */
const BATCH = 10_000;

/**
 * Writes `count` keys, named like those of DEBUG POPULATE, and returns their names. Rejects with the first
 * error reply.
 */
export async function fill(
  count: number,
  ownerOf: (key: string) => { readonly node: EmbeddedNode },
  call: Call,
): Promise<readonly string[]> {
  const keys = Array.from({ length: count }, (_, i) => `key:${i}`);
  const links = new Map<EmbeddedNode, Promise<CommandLink>>();
  const write = async (key: string, i: number): Promise<void> => {
    const { node } = ownerOf(key);
    const link = links.getOrInsertComputed(node, () => CommandLink.open(node.target, READY_TIMEOUT_MS));
    await (await link).ask("SET", key, `value:${i}`);
    call.steps++;
  };
  try {
    for (let from = 0; from < count; from += BATCH)
      await Promise.all(keys.slice(from, from + BATCH).map((key, i) => write(key, from + i)));
    return keys;
  } catch (error) {
    throw causeOf(error);
  } finally {
    await Promise.allSettled([...links.values()].map(async (link) => (await link).close()));
  }
}
