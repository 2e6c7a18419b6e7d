// Derives a timeline from consecutive snapshots. Snapshots are its only input, so it works with any server.
import type { NodeState, Snapshot, TimelineEntry } from "../model.ts";
import { EntryLog } from "./entry-log.ts";
import { Incidents } from "./incidents.ts";
import { Reshards } from "./reshards.ts";
import { Transition } from "./transition.ts";

export class Timeline {
  readonly #log = new EntryLog();
  readonly #reshards = new Reshards(this.#log);
  #incidents = new Incidents(this.#log);
  #previous: Snapshot | undefined;

  get entries(): readonly TimelineEntry[] {
    return this.#log.entries;
  }

  observe(now: Snapshot, atMs: number): void {
    const before = this.#previous;
    this.#previous = now;
    if (before === undefined || before.nodes.length === 0 || before.kind !== now.kind) return;
    const change = new Transition(before, now, atMs);
    for (const node of onlyIn(now, before))
      this.#log.open("membership", change.step("joined", `${node.name} joined as ${change.roleOf(node)}`));
    this.#incidents.record(change);
    this.#reshards.record(change);
    for (const { name } of onlyIn(before, now))
      this.#log.open("membership", change.step("left", `${name} was removed`));
  }

  /** Marks a gap in the observations. Changes during the gap are not recorded, because their times are unknown. */
  suspend(): void {
    this.#previous = undefined;
    this.#incidents = new Incidents(this.#log);
  }
}

const onlyIn = (snapshot: Snapshot, other: Snapshot): NodeState[] =>
  snapshot.nodes.filter(({ id }) => !other.nodes.some((node) => node.id === id));
