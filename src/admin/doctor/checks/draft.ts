// The output of a check, and phrases that several checks use.
import { count } from "../../../base/numbers.ts";
import type { NodeFacts } from "../facts.ts";
import type { Finding } from "../model.ts";

/** One finding for all nodes that have the same problem. A draft without nodes is dropped. */
export interface Draft extends Omit<Finding, "nodes"> {
  readonly nodes: readonly Pick<NodeFacts, "address">[];
  /** True if a change of the topology could destroy the last copy of some keys until this finding is resolved. */
  readonly protectsLastCopy?: boolean;
}

const MAX_LISTED = 4;
const MAX_QUOTED_LENGTH = 160;

/** Joins the distinct items: `a, b, c, d and 7 more`. */
export function listOf(items: Iterable<string>, separator = ", "): string {
  const distinct = [...new Set(items)];
  const shown = distinct.slice(0, MAX_LISTED).map(shortened).join(separator);
  return distinct.length > MAX_LISTED ? `${shown} and ${distinct.length - MAX_LISTED} more` : shown;
}

const shortened = (text: string): string =>
  text.length > MAX_QUOTED_LENGTH ? `${text.slice(0, MAX_QUOTED_LENGTH)}...` : text;

/** Returns a subject and its verb: `1 node has`, `2 nodes have`. */
export const subject = (
  { length }: readonly unknown[],
  noun: string,
  singular: string,
  plural: string,
): string => `${count(length, noun)} ${length === 1 ? singular : plural}`;

export const ADD_REPLICA = "slotmesh add-node NEW_HOST:PORT --replica-of fewest";

/** The node's next snapshot or full sync replaces the file in its directory. */
export const SAVE_COPY =
  "Run BGSAVE on the node, and copy the finished file elsewhere for slotmesh restore --keep-existing.";
