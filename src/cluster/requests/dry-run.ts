// Dry run of an ownership transfer, to warm up the JavaScript engine. Code is several times slower on its
// first run, and a transfer runs rarely but with clients waiting. So each side of an atomic slot migration
// first runs its requests on a copy of the state machine. The copy has no links, and its effects are
// discarded.
import { RESTART_DELAY_MS } from "../health.ts";
import { createMachine } from "../machine.ts";
import { formatNodesConf, parseNodesConf } from "../nodes-conf.ts";
import type { ClusterState } from "../state.ts";
import { bitmapOf } from "../bus/slot-bitmap.ts";
import type { Answer, ClusterRequest } from "./request.ts";

type TakeSlots = Extract<ClusterRequest, { type: "takeSlots" }>;

/**
 * Runs the requests in order on a copy of the state and returns their replies. The real state is not changed.
 */
export function dryRun(
  state: Readonly<ClusterState>,
  requests: readonly ClusterRequest[],
  nowMs: number,
): readonly Answer[] {
  const saved = parseNodesConf(formatNodesConf(state as ClusterState));
  const keyspace = { countKeysInSlot: () => 0, isEmpty: () => true };
  const machine = createMachine(saved, () => 0, state.options, keyspace, nowMs - RESTART_DELAY_MS);
  machine.step({ type: "tick" }, nowMs); // ends the wait of a restarted master
  return requests.map((request) => {
    if (request.type === "takeSlots") grant(machine.state, request, nowMs);
    return machine.ask(request, nowMs).answer;
  });
}

/** Adds a granted reservation, as if the masters had voted for it. */
function grant(
  { reservations }: Readonly<ClusterState>,
  { slots, source, epoch }: TakeSlots,
  askedAtMs: number,
): void {
  const noNodes = new Set<string>();
  const votes = { votes: noNodes, denials: noNodes, askedAtMs, retryAtMs: 0, isGranted: true };
  reservations.set(epoch, { slots: bitmapOf(slots), from: source, ...votes });
}
