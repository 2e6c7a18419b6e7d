// Lists the events that may extend a sequence. It reads the state that the sequence has led to, and leaves out:
//
//  1. Events that do not apply: a fault of a node that is down or already has that fault, a repair without its fault,
//     a dropped link of a node without a replication link, and CLUSTER FAILOVER on a node that is not an awake replica.
//     A sequence also ends with a CLUSTER FAILOVER that the node rejects.
//  2. Events of n3 while n2 and n3 are interchangeable: both are still replicas, and no event has named either.
//  3. A wait as the first event, because the cluster is in a steady state.
//  4. A long wait after a short one, which equals the opposite order.
//
// Writes follow each event. The exception is a fault after which no awake node claims the slot: no node could execute
// a write, so the next event happens at the same instant. At the same instant, the following are also left out:
//
//  5. The crash, power cut or thaw of a node that has just frozen. The freeze has had no effect. The same holds for
//     the healing of a node that was just cut off.
//  6. One of the two orders of two faults on different nodes, if no writes follow either fault in either order.
//
// A run ends all faults right after the last event, unless progress is due. If none is due before the last event of a
// sequence of the greatest length, these last events therefore give the same run as the sequence without them:
//
//  7. A freeze or a cut, which would end at the same instant.
//  8. A repair that leaves fewer than two nodes working, which the end of the run would make at the same instant.
import { claims } from "../judge/observations.ts";
import {
  actionOf,
  applies,
  type Event,
  EVENTS,
  isAwake,
  isFault,
  isRepair,
  nodeOf,
  NODES,
  serverOf,
} from "./events.ts";
import { type JudgedCluster, SLOT } from "./judged-cluster.ts";

/** A sequence that has run so far. */
export interface Past {
  readonly events: readonly Event[];
  /** True if no time has passed since the last event. */
  readonly isSameInstant: boolean;
  /** True if an awake node claimed the slot before the last event. */
  readonly hadWriter: boolean;
}

export const hasWriter = ({ cluster }: JudgedCluster): boolean =>
  cluster.servers.some((server) => isAwake(server) && claims(server, SLOT));

/** @param depth the greatest length of a sequence */
export function nextEvents(judged: JudgedCluster, past: Past, depth: number): Event[] {
  const { events } = past;
  if (events.length >= depth) return [];
  const areReplicasAlike = (["n2", "n3"] as const).every(
    (node) => !serverOf(judged, node).isMaster && events.every((event) => nodeOf(event) !== node),
  );
  const endsAtOnce = events.length === depth - 1 && !judged.judge.progress.isDue;
  return EVENTS.filter(
    (event) =>
      applies(judged, event) &&
      !(areReplicasAlike && nodeOf(event) === "n3") &&
      !isRedundantAfter(past, event) &&
      !(endsAtOnce && isRedundantAtEnd(judged, event)),
  );
}

/** Rules 3 to 6. */
function isRedundantAfter({ events, isSameInstant, hadWriter }: Past, event: Event): boolean {
  const last = events.at(-1);
  if (last === undefined) return nodeOf(event) === undefined;
  if (last === "short") return event === "long";
  if (!isSameInstant) return false;
  if (nodeOf(event) !== nodeOf(last)) return !hadWriter && isFault(event) && nodeOf(event)! < nodeOf(last)!;
  if (actionOf(last) === "freeze") return ["crash", "power", "thaw"].includes(actionOf(event));
  return actionOf(last) === "cut" && actionOf(event) === "heal";
}

/** Rules 7 and 8. */
function isRedundantAtEnd(judged: JudgedCluster, event: Event): boolean {
  const action = actionOf(event);
  if (!isRepair(event)) return action === "freeze" || action === "cut";
  const working = NODES.filter((node) => {
    const server = serverOf(judged, node);
    const repair = node === nodeOf(event) ? action : undefined;
    const willBeAwake = isAwake(server) || repair === "restart" || repair === "thaw";
    return willBeAwake && (!judged.isCutOff(server) || repair === "heal");
  });
  return working.length < 2;
}
