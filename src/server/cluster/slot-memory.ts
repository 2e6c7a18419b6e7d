// The memory that the keys of slots take, added up when somebody asks for it: to keep count of it every write would have to
// pay. Where there are many keys that takes long, so it is a background task, and the client waits.
import type { SlotBytes, SlotStats } from "../../commands/cluster/slot-stats.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Reply } from "../../resp/reply.ts";
import { connectionOf, type ClientConnection } from "../connections/client.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { Cron } from "../base/cron.ts";

/** Keys that are looked at while the request runs, about a millisecond. */
const MAX_IMMEDIATE_KEYS = 10_000;
/** Buckets looked at in one step, of some ten keys each: some tens of microseconds. */
const STEP_BUCKETS = 64;

export interface SlotMemoryParts {
  readonly cron: Cron;
  readonly keys: Keys;
  readonly reply: Reply;
  readonly blockedClients: BlockedClients;
}

/** Slots whose memory is being added up. */
class MemorySum {
  readonly bytes = new Map<number, number>();
  #at = 0;
  /** Bucket to go on with in the slot at hand. */
  #bucket = 0;

  constructor(
    private readonly keys: Keys,
    private readonly slots: readonly number[],
  ) {}

  get isDone(): boolean {
    return this.#at === this.slots.length;
  }

  step(): void {
    const slot = this.slots[this.#at]!;
    const [bytes, next] = this.keys.bytesInSlot(0, slot, this.#bucket, STEP_BUCKETS);
    this.bytes.set(slot, (this.bytes.get(slot) ?? 0) + bytes);
    this.#bucket = next;
    if (next === 0) this.#at++;
  }
}

interface PendingRequest {
  readonly client: ClientConnection;
  readonly sum: MemorySum;
  readonly answer: (reply: Reply, bytes: SlotBytes) => void;
}

export class SlotMemory {
  /** In the order in which they are answered. */
  readonly #pending = new Set<PendingRequest>();

  constructor(private readonly parts: SlotMemoryParts) {}

  weigh(...[client, slots, answer]: Parameters<SlotStats["measureMemory"]>): void {
    const { cron, keys, reply, blockedClients } = this.parts;
    const sum = new MemorySum(keys, slots);
    const keyCount = slots.reduce((count, slot) => count + keys.countInSlot(slot, 0), 0);
    if (keyCount <= MAX_IMMEDIATE_KEYS || client.cannotBlock) {
      while (!sum.isDone) sum.step();
      return answer(reply, sum.bytes);
    }
    const request = { client: connectionOf(client), sum, answer };
    this.#pending.add(request);
    blockedClients.block(request.client, 0, { ended: () => void this.#pending.delete(request) });
    cron.wake();
  }

  /** Adds up a few keys; whether there are more. */
  step(): boolean {
    for (const { client, sum, answer } of this.#pending) {
      sum.step();
      if (sum.isDone) this.parts.blockedClients.unblockWithReply(client, (reply) => answer(reply, sum.bytes));
      return this.#pending.size > 0;
    }
    return false;
  }
}
