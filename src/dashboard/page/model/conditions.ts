// Describes the state of a node, or of the whole deployment, in a word or two.
import type { NodeState, Snapshot } from "../../polling/model.ts";
import type { LiveState } from "./live-state.ts";

export interface Condition {
  readonly tone: "good" | "warning" | "bad" | "neutral";
  readonly text: string;
}

const STATES: Readonly<Record<Snapshot["state"], Condition>> = {
  ok: { tone: "good", text: "Healthy" },
  degraded: { tone: "warning", text: "Degraded" },
  down: { tone: "bad", text: "Down" },
  unreachable: { tone: "bad", text: "Unreachable" },
};

export function overallCondition({ isStale, snapshot }: LiveState): Condition {
  if (isStale) return { tone: "bad", text: "Disconnected" };
  return snapshot === undefined ? { tone: "neutral", text: "Connecting" } : STATES[snapshot.state];
}

export function nodeCondition({ health, reading, waitNotice }: NodeState): Condition {
  if (health === "failed") return { tone: "bad", text: "failed" };
  if (health === "suspected") return { tone: "warning", text: "suspected" };
  if (reading.kind !== "reachable")
    return { tone: reading.kind === "loading" ? "warning" : "bad", text: reading.kind };
  if (waitNotice !== undefined) return { tone: "bad", text: "waiting" };
  if (reading.link === "down") return { tone: "warning", text: "link down" };
  if (reading.link === "syncing") return { tone: "warning", text: "syncing" };
  return { tone: "good", text: "ok" };
}

export const hasProblem = (node: NodeState): boolean => nodeCondition(node).tone !== "good";

/** True if clients can use the slots of this owner. */
export function isServing(owner: NodeState | undefined): boolean {
  return owner?.reading.kind === "reachable" && owner.health !== "failed" && owner.waitNotice === undefined;
}
