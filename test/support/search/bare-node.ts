// A bare node with helpers for tests of its search indexes. A synchronous test controls the background work.
import type { Node } from "../../../src/server/node.ts";
import type { Scope } from "../cleanup.ts";
import { lineClient, type LineClient } from "../line-client.ts";
import { bareNode } from "../node.ts";
import type { Plain } from "../resp.ts";

export interface SearchNode extends LineClient {
  readonly node: Node;
  /** Returns the sorted keys that a query finds in the index `i`. */
  find(query?: string): string[];
  count(query?: string): Plain;
  /** Runs a Lua statement for each `n` from 1 to `count`. */
  repeat(count: number, statement: string): void;
  /** Runs the background tasks of search until they have no work. */
  settle(): void;
}

/** No time limit applies, so that a stall changes no reply. */
const DEFAULTS = { "search-timeout": "0", "enable-debug-command": "yes" };

export const keysOf = (reply: Plain): string[] => (reply as string[]).slice(1).toSorted();

/** Returns a value of a reply that alternates names and values. */
export const valueIn = (reply: Plain, name: string): Plain =>
  (reply as Plain[])[(reply as Plain[]).indexOf(name) + 1]!;

export function searchNode(scope: Scope, directives: Readonly<Record<string, string>> = {}): SearchNode {
  const node = bareNode(scope, { ...DEFAULTS, ...directives });
  const client = lineClient(node);
  const { indexes, deletions } = node.layers.search;
  return {
    ...client,
    node,
    find: (query = "*") => keysOf(client.must(`FT.SEARCH i "${query}" NOCONTENT LIMIT 0 10000`)),
    count: (query = "*") => (client.must(`FT.SEARCH i "${query}" LIMIT 0 0`) as Plain[])[0]!,
    repeat: (count, statement) => void client.must(`EVAL "for n = 1, ${count} do ${statement} end" 0`),
    settle() {
      while (node.layers.writes.frame.run(() => indexes.step() || deletions.step()));
    },
  };
}
