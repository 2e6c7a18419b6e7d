// Two consecutive snapshots, from which the timeline derives its steps.
import type { NodeState, Snapshot, TimelineStep } from "../model.ts";
import { servesKeys } from "../snapshot.ts";

export class Transition {
  /** The nodes that are in both snapshots. */
  readonly pairs: readonly (readonly [was: NodeState, node: NodeState])[];
  /** For each promoted replica, the ID of the master that it replaced. */
  readonly replacedBy = new Map<string, string>();

  constructor(
    readonly before: Snapshot,
    readonly now: Snapshot,
    readonly atMs: number,
  ) {
    const earlier = new Map(before.nodes.map((node) => [node.id, node]));
    this.pairs = now.nodes.filter(({ id }) => earlier.has(id)).map((node) => [earlier.get(node.id)!, node]);
    // After REPLICAOF NO ONE, the old master of a standalone replica may remain a master.
    const remaining = new Set(now.nodes.filter(({ hasAllKeys }) => hasAllKeys).map(({ id }) => id));
    for (const [was, node] of this.pairs)
      if (was.masterId !== undefined && servesKeys(node) && !remaining.has(was.masterId))
        this.replacedBy.set(node.id, was.masterId);
  }

  nameOf(id: string): string {
    const isNamed = (node: NodeState): boolean => node.id === id;
    return (this.now.nodes.find(isNamed) ?? this.before.nodes.find(isNamed))?.name ?? id.slice(0, 8);
  }

  /** Returns text such as `a master` or `a replica of 8001`. */
  roleOf({ role, masterId }: NodeState): string {
    return masterId === undefined ? `a ${role}` : `a replica of ${this.nameOf(masterId)}`;
  }

  step(kind: TimelineStep["kind"], text: string): TimelineStep {
    return { atMs: this.atMs, kind, text };
  }
}
