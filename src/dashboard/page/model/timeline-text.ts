// Summarizes a timeline entry.
import { count } from "../../../base/numbers.ts";
import type { TimelineEntry } from "../../polling/model.ts";
import { milliseconds } from "./format.ts";

/** The time of the step that the title describes. A failover has later steps, such as the old master's return. */
export const titleAtMs = ({ steps }: TimelineEntry): number =>
  (steps.find(({ kind }) => kind === "promoted") ?? steps.at(-1)!).atMs;

export function describeSteps(entry: TimelineEntry): string {
  const steps = count(entry.steps.length, "step");
  const durationMs = titleAtMs(entry) - entry.steps[0]!.atMs;
  if (durationMs <= 0) return steps;
  const duration = milliseconds(durationMs);
  return entry.kind === "failover" ? `${steps}, promoted after ${duration}` : `${steps} in ${duration}`;
}
