// The bounded list of timeline entries.
import type { TimelineEntry, TimelineStep } from "../model.ts";

export const MAX_ENTRIES = 200;
/** A longer entry keeps its first step and its latest steps. */
export const MAX_STEPS = 100;

export class EntryLog {
  /** Oldest first. Each change replaces the array. */
  entries: readonly TimelineEntry[] = [];
  #nextId = 1;

  /** Starts an entry with its first step, and returns the entry's ID. */
  open(kind: TimelineEntry["kind"], step: TimelineStep): number {
    const id = this.#nextId++;
    this.entries = [...this.entries, { id, kind, title: step.text, steps: [step] }].slice(-MAX_ENTRIES);
    return id;
  }

  /** Returns undefined if the entry has been dropped. */
  get(id: number | undefined): TimelineEntry | undefined {
    return this.entries.find((entry) => entry.id === id);
  }

  addStep(id: number, step: TimelineStep): void {
    const steps = [...(this.get(id)?.steps ?? []), step];
    this.change(id, { steps: steps.length > MAX_STEPS ? steps.toSpliced(1, 1) : steps });
  }

  change(id: number, changes: Partial<TimelineEntry>): void {
    const index = this.entries.findIndex((entry) => entry.id === id);
    if (index >= 0) this.entries = this.entries.with(index, { ...this.entries[index]!, ...changes });
  }
}
