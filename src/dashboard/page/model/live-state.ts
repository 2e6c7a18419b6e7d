// The state that the page derives from the server's events.
import type { Range, Snapshot } from "../../polling/model.ts";
import type { Events } from "../../protocol.ts";
import { withPoint } from "./series.ts";
import { numberShards, type ShardNumbers } from "./shards.ts";
import { type Owners, ownersOf, rangesWhere } from "./slots.ts";

export interface LiveState extends Omit<Events, "update"> {
  /** True if the event stream is broken or silent. */
  readonly isStale: boolean;
  readonly snapshot?: Snapshot;
  readonly owners: Owners;
  readonly shardNumbers: ShardNumbers;
  /** Slots that recently changed owner. Most migrations are too short to appear in a snapshot. */
  readonly recentMoves: readonly { readonly atMs: number; readonly slots: readonly Range[] }[];
}

const HIGHLIGHT_MS = 3000;

export const INITIAL_STATE: LiveState = {
  permissions: { canChange: false, canInjectFaults: false },
  history: [],
  timeline: [],
  action: null,
  isStale: false,
  owners: [],
  shardNumbers: new Map(),
  recentMoves: [],
};

export function withUpdate(state: LiveState, { snapshot, point }: Events["update"]): LiveState {
  const owners = ownersOf(snapshot.nodes);
  const moved = rangesWhere(
    (slot) => state.owners[slot] !== undefined && state.owners[slot].id !== owners[slot]?.id,
  );
  const recentMoves = state.recentMoves.filter(({ atMs }) => Math.abs(point.atMs - atMs) < HIGHLIGHT_MS);
  if (moved.length > 0) recentMoves.push({ atMs: point.atMs, slots: moved });
  return {
    ...state,
    isStale: false,
    snapshot,
    owners,
    recentMoves,
    history: withPoint(state.history, point),
    shardNumbers: numberShards(snapshot.nodes, state.shardNumbers),
  };
}
