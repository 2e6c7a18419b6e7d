// Dry run of the ownership transfer that ends an atomic slot migration (see ownership-transfer.ts). Its
// purpose is to warm up the JavaScript engine: code is several times slower on its first run, and clients
// wait during a transfer. So each side of a migration first runs the transfer's requests on a copy of the
// cluster state machine. The copy has no links, and its effects are discarded.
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
  machine.step({ type: "tick" }, nowMs); // the copy starts like a restarted master; this tick ends its wait for peers
  return requests.map((request) => {
    if (request.type === "takeSlots") grant(machine.state, request, nowMs);
    return machine.ask(request, nowMs).answer;
  });
}

/**
 * `takeSlots` requires an epoch that a majority of the masters have voted for (see reservations.ts). Adds
 * such an epoch to the copy's state, without a vote.
 */
function grant(
  { reservations }: Readonly<ClusterState>,
  { slots, source, epoch }: TakeSlots,
  askedAtMs: number,
): void {
  const noNodes = new Set<string>();
  const votes = { votes: noNodes, denials: noNodes, askedAtMs, retryAtMs: 0, isGranted: true };
  reservations.set(epoch, { slots: bitmapOf(slots), from: source, ...votes });
}
