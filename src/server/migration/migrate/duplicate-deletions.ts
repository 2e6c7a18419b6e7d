// The target's side of the protocol in slots-in-doubt.ts.
import { EVENT_DEL } from "../../../../assembly/abi.ts";
import { bytesOf } from "../../../base/byte-text.ts";
import type { NodeId } from "../../../cluster/bus/message.ts";
import { parseSlot } from "../../../cluster/requests/request.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";
import { BAD_SLOT, ReplyError } from "../../../resp/errors.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Clients } from "../../connections/clients.ts";
import type { NodeTransactions } from "../../execution/transactions.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { Changes } from "../../writes/changes.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import { sourceNamedIn } from "./link-names.ts";

export const NOT_OWNER = new ReplyError("TRYAGAIN The source of the migration does not own the slot");
const CANNOT_DISCARD = new ReplyError("TRYAGAIN A key has changed, or this node cannot delete keys now");

export interface DuplicateDeletionsParts {
  readonly changes: Changes;
  readonly clients: Clients;
  readonly keyspace: KeyspaceParts;
  readonly pauses: Pauses;
  readonly snapshots: Snapshots;
  readonly transactions: NodeTransactions;
}

export class DuplicateDeletions {
  /** Upward link. Undefined if cluster mode is off. */
  cluster: ClusterAccess | undefined;

  constructor(private readonly parts: DuplicateDeletionsParts) {}

  /** Handles FENCE. `links` lists the names of the connections that the source still uses. */
  fence(client: ClientConnection, source: NodeId, [slot = "", links = "", ...keys]: readonly string[]): void {
    const { clients, transactions } = this.parts;
    this.#requireOwner(source, slot, keys);
    const inUse = new Set(links.split(","));
    for (const other of Array.from(clients.all()))
      if (this.#isInShardOf(sourceNamedIn(other.name), source) && !inUse.has(other.name))
        other.close("the source of a slot migration has abandoned this connection");
    transactions.unwatch(client);
    transactions.watches.restore(
      client,
      0,
      keys.map((key) => [key, this.parts.keyspace.keys.isStored(0, bytesOf(key))]),
    );
  }

  /** Handles DISCARD. The reply waits until the deletions are committed. */
  discard(client: ClientConnection, source: NodeId, [slotText = "", ...keys]: readonly string[]): void {
    const { changes, clients, keyspace, pauses, snapshots, transactions } = this.parts;
    const slot = this.#requireOwner(source, slotText, keys);
    const { isDirty } = client;
    transactions.unwatch(client);
    if (isDirty || client.database !== 0 || !pauses.allowsLocalDeletions) throw CANNOT_DISCARD;
    for (const key of keys.map(bytesOf)) {
      snapshots.prepare(key, true);
      keyspace.memory.database = 0;
      keyspace.memory.slot = slot;
      if (!keyspace.keys.delete(key)) continue;
      changes.propagate(0, ["DEL", key]);
      changes.notify(0, EVENT_DEL, key);
    }
    clients.requireCommitFor(client);
  }

  /** Returns the slot. */
  #requireOwner(source: NodeId, slotText: string, keys: readonly string[]): number {
    const slot = parseSlot(slotText);
    if (slot === undefined || keys.some((key) => this.parts.keyspace.keys.slotOf(bytesOf(key)) !== slot))
      throw BAD_SLOT;
    const { isMaster, state } = this.cluster!;
    if (!isMaster || source === state.myself.id || state.slots.owner(slot)?.id !== source) throw NOT_OWNER;
    return slot;
  }

  #isInShardOf(id: NodeId | undefined, member: NodeId): boolean {
    const { state } = this.cluster!;
    const node = id === undefined ? undefined : state.nodes.get(id);
    return node !== undefined && state.areInOneShard(node, state.nodes.get(member)!);
  }
}
