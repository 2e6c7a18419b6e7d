// Implements `cluster.events()`: polls the state of each embedded node and reports the differences between
// consecutive topology snapshots.
import { emptyBitmap, forEachSlotNotIn, hasSlot, rangesOf, type SlotBitmap } from "../base/slot-bitmap.ts";
import { shareSlots } from "../cluster/slot-table.ts";
import { every, pause } from "../io/clock.ts";
import type { ClusterEvent, ClusterMember } from "./api.ts";
import type { Member } from "./member.ts";

/** Polling interval. A change that is reverted between two polls is not reported. */
const POLL_INTERVAL_MS = 5;

interface MemberState {
  readonly role: ClusterMember["role"];
  readonly masterPort: number | undefined;
  readonly slots: SlotBitmap;
  readonly state: "ok" | "fail" | "down";
}

export type TopologySnapshot = ReadonlyMap<ClusterMember, MemberState>;

export const snapshotOf = (members: readonly Member[]): TopologySnapshot =>
  new Map(members.map((member) => [member.handle, stateOf(member)]));

function stateOf({ handle: { role, masterPort }, node }: Member): MemberState {
  const { ok, myself } = node.cluster.state;
  return {
    role,
    masterPort,
    slots: shareSlots(myself),
    state: !node.isRunning ? "down" : ok ? "ok" : "fail",
  };
}

function* changesBetween(before: TopologySnapshot, now: TopologySnapshot): Generator<ClusterEvent> {
  for (const [node, { role, masterPort, state }] of now) {
    const last = before.get(node);
    if (state !== last?.state) yield { type: "state", node, state };
    if (role !== last?.role || masterPort !== last.masterPort) yield { type: "role", node, role, masterPort };
    yield* slotsGainedBy(node, before, now);
  }
}

function* slotsGainedBy(
  to: ClusterMember,
  before: TopologySnapshot,
  now: TopologySnapshot,
): Generator<ClusterEvent> {
  const gained = new Map<ClusterMember | undefined, number[]>();
  forEachSlotNotIn(now.get(to)!.slots, before.get(to)?.slots ?? emptyBitmap(), (slot) => {
    const [from] = [...before].find(([, { slots }]) => hasSlot(slots, slot)) ?? [];
    gained.getOrInsert(from, []).push(slot);
  });
  for (const [from, slots] of gained) yield { type: "slots", slots: rangesOf(slots), from, to };
}

/**
 * Returns an iterator over cluster events. Polling starts immediately, and events are queued until the caller
 * reads them.
 * @param before the snapshot that the first poll is compared with
 * @param takeSnapshot returns the current snapshot, or undefined to end the iteration
 */
export function changesSince(
  before: TopologySnapshot,
  takeSnapshot: () => TopologySnapshot | undefined,
): AsyncGenerator<ClusterEvent, void, void> {
  const queued: ClusterEvent[] = [];
  let last = before;
  let isOver = false;
  const poller = every(POLL_INTERVAL_MS, () => {
    const now = takeSnapshot();
    if (now === undefined) return end();
    queued.push(...changesBetween(last, now));
    last = now;
  });
  const end = (): void => {
    isOver = true;
    poller.stop();
  };
  const iterate = async function* (): AsyncGenerator<ClusterEvent, void, void> {
    try {
      for (;;) {
        yield* queued.splice(0);
        if (isOver && queued.length === 0) return;
        await pause(POLL_INTERVAL_MS);
      }
    } finally {
      end();
    }
  };
  return iterate();
}
