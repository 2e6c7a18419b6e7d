// Measures the memory of slots on demand, because a running count would slow every write. With many keys, the
// measurement runs as a background task while the client is blocked.
import type { SlotBytes, SlotStats } from "../../commands/administration.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Reply } from "../../resp/reply.ts";
import { connectionOf, type ClientConnection } from "../connections/client.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { Cron } from "../base/cron.ts";
import { MemorySum } from "../base/memory-sum.ts";

/** Up to this many keys are measured inside the request, which takes about a millisecond. */
const MAX_IMMEDIATE_KEYS = 10_000;

export interface SlotMemoryParts {
  readonly cron: Cron;
  readonly keys: Keys;
  readonly reply: Reply;
  readonly blockedClients: BlockedClients;
}

interface PendingRequest {
  readonly client: ClientConnection;
  readonly sum: MemorySum;
  readonly answer: (reply: Reply, bytes: SlotBytes) => void;
}

export class SlotMemory {
  readonly #pending = new Set<PendingRequest>();

  constructor(private readonly parts: SlotMemoryParts) {}

  measure(...[client, slots, answer]: Parameters<SlotStats["measureMemory"]>): void {
    const { cron, keys, reply, blockedClients } = this.parts;
    const sum = new MemorySum(keys, slots);
    const keyCount = slots.reduce((count, slot) => count + keys.pinned.countInSlot(slot), 0);
    if (keyCount <= MAX_IMMEDIATE_KEYS || client.cannotBlock) {
      while (!sum.isDone) sum.step();
      return answer(reply, sum.bytes);
    }
    const request = { client: connectionOf(client), sum, answer };
    this.#pending.add(request);
    blockedClients.block(request.client, 0, { ended: () => void this.#pending.delete(request) });
    cron.wake();
  }

  /** Advances the oldest request. Returns true if work remains. */
  step(): boolean {
    for (const { client, sum, answer } of this.#pending) {
      sum.step();
      if (sum.isDone) this.parts.blockedClients.unblockWithReply(client, (reply) => answer(reply, sum.bytes));
      return this.#pending.size > 0;
    }
    return false;
  }
}
