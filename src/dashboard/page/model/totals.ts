import type { NodeState } from "../../polling/model.ts";

export interface Total {
  /** Undefined if no node reported the metric. */
  readonly value: number | undefined;
  /** The number of nodes that `value` lacks. */
  readonly missing: number;
}

export function totalOf(nodes: readonly NodeState[], metric: "keys" | "memoryBytes" | "opsPerSecond"): Total {
  const values = nodes.flatMap(({ reading }) =>
    reading.kind === "reachable" ? (reading[metric] ?? []) : [],
  );
  return {
    value: values.length === 0 ? undefined : values.reduce((sum, value) => sum + value),
    missing: nodes.length - values.length,
  };
}
