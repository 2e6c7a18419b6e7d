// Records slot migrations. Migrations that follow each other closely form one entry.
import { countSlots, rangesText } from "../../../admin/node-view.ts";
import { ownersOf, rangesByLabel } from "../../../admin/slot-owners.ts";
import { count } from "../../../base/numbers.ts";
import type { Migration } from "../model.ts";
import type { EntryLog } from "./entry-log.ts";
import type { Transition } from "./transition.ts";

/** A migration starts a new entry after this time without migrations. */
export const RESHARD_GAP_MS = 10_000;
const MAX_NAMES = 3;

interface Reshard {
  readonly entryId: number;
  readonly sources: Set<string>;
  readonly targets: Set<string>;
  movedSlots: number;
}

export class Reshards {
  #current: Reshard | undefined;
  #activeAtMs = 0;

  constructor(private readonly log: EntryLog) {}

  record(change: Transition): void {
    const { before, now, atMs } = change;
    if (atMs - this.#activeAtMs > RESHARD_GAP_MS) this.#current = undefined;
    const moves = movesIn(change);
    const known = new Set(before.migrations.map((migration) => JSON.stringify(migration)));
    for (const move of moves) this.#add(change, "moved", move);
    for (const migration of now.migrations)
      if (!known.has(JSON.stringify(migration))) this.#add(change, "migrating", migration);
    if (moves.length + now.migrations.length > 0) this.#activeAtMs = atMs;
  }

  #add(change: Transition, kind: "migrating" | "moved", { sourceId, targetId, slots }: Migration): void {
    const [source, target] = [change.nameOf(sourceId), change.nameOf(targetId)];
    const verb = kind === "moved" ? "moved" : "started to migrate";
    const text = `${count(countSlots(slots), "slot")} ${verb} from ${source} to ${target}: ${rangesText(slots, ", ")}`;
    const step = change.step(kind, text);
    if (this.#current !== undefined) this.log.addStep(this.#current.entryId, step);
    const reshard = (this.#current ??= {
      entryId: this.log.open("reshard", step),
      sources: new Set(),
      targets: new Set(),
      movedSlots: 0,
    });
    if (kind === "migrating") return;
    reshard.movedSlots += countSlots(slots);
    const [from, to] = [reshard.sources.add(source), reshard.targets.add(target)].map(listOf);
    this.log.change(reshard.entryId, {
      title: `${count(reshard.movedSlots, "slot")} moved from ${from} to ${to}`,
    });
  }
}

const listOf = (names: ReadonlySet<string>): string =>
  names.size > MAX_NAMES ? count(names.size, "master") : [...names].join(", ");

/** Returns the slots that changed their owner other than by a failover. */
function movesIn({ before, now, replacedBy }: Transition): Migration[] {
  const earlier = ownersOf(before.nodes);
  const routes = ownersOf(now.nodes).map((to, slot) => {
    const from = earlier[slot];
    const hasMoved = from !== undefined && to !== undefined && from !== to && replacedBy.get(to) !== from;
    return hasMoved ? `${from} ${to}` : undefined;
  });
  return Array.from(rangesByLabel(routes), ([route, slots]) => {
    const [sourceId = "", targetId = ""] = route.split(" ");
    return { sourceId, targetId, slots };
  });
}
