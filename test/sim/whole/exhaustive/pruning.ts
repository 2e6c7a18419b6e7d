// Lists the events that may extend a sequence. It reads the state that the sequence has led to, and leaves out:
//
//  1. Events that do not apply (events.ts), such as a repair without its fault. A sequence also ends with a command that
//     a node rejects.
//  2. Events of n3 while n2 and n3 are interchangeable: both are still replicas, and no event has named either.
//  3. A wait as the first event, because the cluster is in a steady state.
//  4. A long wait after a short one, which equals the opposite order.
//
// Writes follow each event. The exception is an outage after which no awake node claims the slot: no node could execute
// a write, so the next event happens at the same instant. At the same instant, the following are also left out:
//
//  5. A crash, a thaw or a damaged disk of a node that has just crashed or frozen. The first event has had no effect.
//     The same holds for the healing of a node that was just cut off.
//  6. One of the two orders of two outages of different nodes, if no writes follow either outage in either order.
//
// A run ends all faults right after the last event, unless progress is due. If none is due before the last event of a
// sequence of the greatest length, these last events therefore give the same run as the sequence without them:
//
//  7. A freeze, a cut or a hung disk, which would end at the same instant.
import { actionOf, applies, type Event, EVENTS, type EventSet, isOutage, isWait, nodesOf } from "./events.ts";
import type { JudgedCluster } from "./judged-cluster.ts";

/** A sequence that has run so far. */
export interface Past {
  readonly events: readonly Event[];
  /** True if no time has passed since the last event. */
  readonly isSameInstant: boolean;
  /** True if an awake node claimed the slot before the last event. */
  readonly hadWriter: boolean;
}

/** The sequences of a sweep. */
export interface Scope {
  readonly eventSet: EventSet;
  /** The greatest length of a sequence. */
  readonly depth: number;
}

export function nextEvents(judged: JudgedCluster, past: Past, { eventSet, depth }: Scope): Event[] {
  const { events } = past;
  if (events.length >= depth) return [];
  const areReplicasAlike = ["n2", "n3"].every(
    (node) => judged.servers.get(node)?.isMaster === false && !events.flatMap(nodesOf).includes(node),
  );
  const isMirrored = (event: Event): boolean =>
    nodesOf(event).includes("n3") && !nodesOf(event).includes("n2");
  const endsAtOnce = events.length === depth - 1 && !judged.judge.progress.isDue;
  return EVENTS[eventSet].filter(
    (event) =>
      applies(judged, event) &&
      !(areReplicasAlike && isMirrored(event)) &&
      !isRedundantAfter(past, event) &&
      !(endsAtOnce && ["freeze", "cut", "sever", "hang"].includes(actionOf(event))),
  );
}

/** Rules 3 to 6. */
function isRedundantAfter({ events, isSameInstant, hadWriter }: Past, event: Event): boolean {
  const last = events.at(-1);
  if (last === undefined) return isWait(event);
  if (last === "short") return event === "long";
  if (!isSameInstant) return false;
  const [node, lastNode] = [nodesOf(event).join(), nodesOf(last).join()];
  if (node !== lastNode) return !hadWriter && isOutage(event) && node < lastNode;
  if (actionOf(last) === "cut") return actionOf(event) === "heal";
  return ["crash", "power", "thaw", "lose", "old", "truncate"].includes(actionOf(event));
}
