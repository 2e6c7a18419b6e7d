// What has changed in a cluster: what its nodes say of themselves, beside what they said a moment ago.
import { emptyBitmap, forEachSlotBeyond, hasSlot, rangesOf } from "../cluster/bus/slot-bitmap.ts";
import type { SlotBitmap } from "../cluster/bus/message.ts";
import { every, pause } from "../io/clock.ts";
import { shareSlots } from "../cluster/slot-table.ts";
import type { ClusterEvent, ClusterMember } from "./api.ts";
import type { Member } from "./cluster-handle.ts";

/** Between two looks: what has changed and changed back meanwhile is not told. */
const LOOK_EVERY_MS = 5;

interface Standing {
  readonly role: ClusterMember["role"];
  readonly masterPort: number | undefined;
  readonly slots: SlotBitmap;
  readonly state: "ok" | "fail" | "down";
}

export type Picture = ReadonlyMap<ClusterMember, Standing>;

export const pictureOf = (members: readonly Member[]): Picture =>
  new Map(members.map((member) => [member.handle, standingOf(member)]));

function standingOf({ handle: { role, masterPort }, node }: Member): Standing {
  const { ok, myself } = node.cluster.state;
  return {
    role,
    masterPort,
    slots: shareSlots(myself),
    state: !node.isRunning ? "down" : ok ? "ok" : "fail",
  };
}

function* changesBetween(before: Picture, now: Picture): Generator<ClusterEvent> {
  for (const [node, { role, masterPort, state }] of now) {
    const last = before.get(node);
    if (state !== last?.state) yield { type: "state", node, state };
    if (role !== last?.role || masterPort !== last.masterPort) yield { type: "role", node, role, masterPort };
    yield* gainsOf(node, before, now);
  }
}

function* gainsOf(to: ClusterMember, before: Picture, now: Picture): Generator<ClusterEvent> {
  const gained = new Map<ClusterMember | undefined, number[]>();
  forEachSlotBeyond(now.get(to)!.slots, before.get(to)?.slots ?? emptyBitmap(), (slot) => {
    const [from] = [...before].find(([, { slots }]) => hasSlot(slots, slot)) ?? [];
    const slots = gained.get(from);
    if (slots === undefined) gained.set(from, [slot]);
    else slots.push(slot);
  });
  for (const [from, slots] of gained) yield { type: "slots", slots: rangesOf(slots), from, to };
}

/**
 * Collects changes from this moment on, also while nobody asks for the next.
 * @param before the picture changes are told since
 * @param look undefined = there will be no more
 */
export function changesSince(
  before: Picture,
  look: () => Picture | undefined,
): AsyncGenerator<ClusterEvent, void, void> {
  const told: ClusterEvent[] = [];
  let last = before;
  let isOver = false;
  const looking = every(LOOK_EVERY_MS, () => {
    const now = look();
    if (now === undefined) return end();
    told.push(...changesBetween(last, now));
    last = now;
  });
  const end = (): void => {
    isOver = true;
    looking.stop();
  };
  const tell = async function* (): AsyncGenerator<ClusterEvent, void, void> {
    try {
      for (;;) {
        yield* told.splice(0);
        if (isOver && told.length === 0) return;
        await pause(LOOK_EVERY_MS);
      }
    } finally {
      end();
    }
  };
  return tell();
}
