// Compares the users of a cluster's nodes repeatedly. A comparison takes many requests, so it is made only if the
// nodes' ACL LIST replies differ, and is repeated only after a reply has changed.
import type { LiveNode } from "../live-cluster.ts";

/** By node ID, the names of the users that differ from those of most nodes. */
export type DifferingUsers = ReadonlyMap<string, readonly string[]>;

export class UserComparison {
  #latest: { readonly key: string; readonly result: DifferingUsers } | undefined;

  async compare(replies: readonly (readonly [node: LiveNode, userList: string])[]): Promise<DifferingUsers> {
    if (new Set(replies.map(([, list]) => list)).size <= 1) return new Map();
    const sorted = replies.toSorted(([a], [b]) => (a.id < b.id ? -1 : 1));
    const key = JSON.stringify(sorted.map(([{ id }, list]) => [id, list]));
    if (this.#latest?.key !== key) {
      const { findDifferingUsers } = await import("./drift.ts"); // loads the whole command table
      this.#latest = { key, result: await findDifferingUsers(sorted.map(([node]) => node)) };
    }
    return this.#latest.result;
  }
}
