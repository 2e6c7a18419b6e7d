// Decides whether a request is served on this node, from the cluster's state and the keys that the node has.
import { Buffer } from "node:buffer";
import {
  copyRoutingState,
  refusalText,
  route,
  type RoutingState,
  servesAsking,
} from "../../cluster/route.ts";
import { flagBit } from "../../commands/flags.ts";
import type { CommandTable } from "../../commands/table.ts";
import { LOOKUP_PEEK, type Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ClientConnection } from "../connections/client.ts";
import { POSTPONE } from "../base/gates.ts";
import { PostponedClients } from "../connections/postponed-clients.ts";
import { NOT_OWNER } from "../migration/migrate/duplicate-deletions.ts";
import { sourceNamedIn } from "../migration/migrate/link-names.ts";
import type { SplitSlots } from "../persistence/split-slots.ts";
import type { RouteRejection, SlotAuthority, SlotRequest } from "../execution/router.ts";

export interface SlotRoutingParts {
  readonly table: CommandTable;
  readonly keys: Keys;
  readonly memory: Memory;
  readonly splitSlots: SplitSlots;
}

export class SlotRouting implements SlotAuthority {
  /** Clients whose request waits for the ownership transfer of its slot. */
  /** A frozen slot may stay frozen for long, and its requests usually end in a redirect. */
  readonly #postponed = new PostponedClients("drop");

  constructor(
    private readonly parts: SlotRoutingParts,
    private readonly state: RoutingState,
    readonly serveHere: Uint8Array,
  ) {}

  get isAlone(): boolean {
    return this.state.solo;
  }

  get hasAllKeys(): boolean {
    const { myself, nodes, slots } = this.state;
    const isOnlyOwner = [...nodes.values()].every((node) => node === myself || node.slotCount === 0);
    return isOnlyOwner && slots.migrating.size === 0;
  }

  get isRecovering(): boolean {
    return this.state.status.kind === "recovering";
  }

  snapshot(): SlotAuthority {
    return new SlotRouting(this.parts, copyRoutingState(this.state), this.serveHere.slice());
  }

  servesAsking(slot: number): boolean {
    return servesAsking(this.state, slot);
  }

  senderRefusal(slot: number, { name }: ClientConnection): RouteRejection | undefined {
    const { state } = this;
    const [sender, owner] = [state.nodes.get(sourceNamedIn(name) ?? ""), state.slots.owner(slot)];
    if (sender?.slotCount !== 0 || owner === undefined) return undefined;
    return state.areInOneShard(sender, owner) ? NOT_OWNER : undefined;
  }

  refusal(
    { slot, isCrossSlot, isPinned, needsOnlyOwner, id, flags, eachKey }: SlotRequest,
    client: ClientConnection,
  ): RouteRejection | undefined {
    const { table, keys, memory, splitSlots } = this.parts;
    const row = table.rows[id]!;
    const isChannelOf = (command: number): boolean => table.rows[command]!.group === "pubsub";
    let hasOnlyChannels = !isPinned;
    eachKey((_, command) => (hasOnlyChannels &&= isChannelOf(command)));
    const verdict = route(this.state, {
      slot,
      client,
      isPinned,
      needsOnlyOwner,
      crossSlot: isCrossSlot,
      multipleKeys: hasDifferentKeys(memory, eachKey),
      write: (flags & flagBit.write) !== 0,
      asking: client.asking || (flags & flagBit.asking) !== 0,
      fills: client.fillsSlots,
      readonly: client.readsReplica,
      isSplit: splitSlots.has(slot),
      migrate: row.command.migratesKeys === true,
      shardPubsub: hasOnlyChannels,
      countKeys: () => {
        let present = 0;
        let missing = 0;
        eachKey((key, command) => {
          if (isChannelOf(command)) return;
          if (keys.has(key, LOOKUP_PEEK)) present++;
          else missing++;
        });
        return { present, missing };
      },
    });
    if (verdict.type === "postponed") {
      this.#postponed.add(client);
      return POSTPONE;
    }
    const text = refusalText(verdict);
    return text === undefined ? undefined : new ReplyError(text);
  }

  /** Retries the postponed requests after a change of slot ownership or cluster state. */
  routesChanged(): void {
    this.#postponed.retryAll();
  }
}

function hasDifferentKeys(memory: Memory, eachKey: SlotRequest["eachKey"]): boolean {
  let first: Uint8Array | undefined;
  let differ = false;
  eachKey((key) => {
    if (first === undefined) first = memory.copy(key);
    else differ ||= Buffer.compare(first, memory.copy(key)) !== 0;
  });
  return differ;
}
