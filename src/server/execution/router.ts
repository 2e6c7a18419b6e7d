// Computes a request's slot and stores it in the engine's state block. In cluster mode, also decides whether
// this node serves the request: one array lookup in the common case, the SlotAuthority otherwise.
import { NO_SLOT, STATE_ARGC, STATE_SLOT } from "../../../assembly/abi.ts";
import { flagBit } from "../../commands/flags.ts";
import { findKeys } from "../../commands/getkeys.ts";
import { KeyPositions } from "../../commands/key-finders.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { POSTPONE } from "../base/gates.ts";
import type { Transaction } from "../connections/transaction.ts";
import { coversKeyspace } from "../../commands/row.ts";
import type { DeclaredFlags } from "./scripting/declared-flags.ts";
import type { PinnedDatabases } from "../../engine/keyspace/pinned-databases.ts";

const ARGC = STATE_ARGC >> 2;
const SLOT = STATE_SLOT >> 2;

const RECOVERING = new ReplyError("CLUSTERDOWN The master is recovering from a restart, and may lack keys");

/** An error, or POSTPONE if the request must be routed again after its slot's ownership transfer. */
export type RouteRejection = ReplyError | typeof POSTPONE;

const PUBLISHES = flagBit.pubsub | flagBit.may_replicate;

/** True if a command with these flags writes or publishes, so that a redirected request would repeat its effect. */
export const hasEffect = (flags: number): boolean =>
  (flags & flagBit.write) !== 0 || (flags & PUBLISHES) === PUBLISHES;

/** The cluster's routing decisions. */
export interface SlotAuthority {
  /** The node has not joined a cluster. It serves every slot and allows cross-slot requests. */
  readonly isAlone: boolean;
  /** True if no other shard has keys of database 0. */
  readonly hasAllKeys: boolean;
  /** True while a restarted master may lack keys that a replica has. */
  readonly isRecovering: boolean;
  /** By slot: 1 if this node serves every client. */
  readonly serveHere: Uint8Array;
  /** True if ASKING is enough for a single-key request to be served. */
  servesAsking(slot: number): boolean;
  /** For a request that `servesAsking` accepts: rejects the MIGRATE of a master that a failover has replaced. */
  senderRefusal(slot: number, client: ClientConnection): RouteRejection | undefined;
  /** Decides all other cases. */
  refusal(request: SlotRequest, client: ClientConnection): RouteRejection | undefined;
  /** Returns an authority that keeps deciding as this one does now. */
  snapshot(): SlotAuthority;
}

/** Receives a key or a shard channel, and the id of the command that names it. */
type KeyVisitor = (key: Slice, id: number) => void;

/** Finds the keys that the value of a key names (`Command.usesLinkedKeys`). */
interface LinkedKeys {
  /** @param mayCreate true to include the keys that would be created together with a missing key */
  eachLinkedKey(key: Slice, mayCreate: boolean, visit: (key: Slice) => void): void;
}

/** A request or a whole transaction. `slot` is the slot of its first key. */
export interface SlotRequest {
  readonly slot: number;
  readonly isCrossSlot: boolean;
  /** True if `slot` is that of the client's pinned database. */
  readonly isPinned: boolean;
  /** True if the request needs the owner of that database, but none of its keys. */
  readonly needsOnlyOwner: boolean;
  /** The command id; that of EXEC for a transaction. */
  readonly id: number;
  /** The command's flag bits. For a transaction, those of all its commands. */
  readonly flags: number;
  eachKey(visit: KeyVisitor): void;
}

export class Router {
  /** Upward link. */
  linkedKeys!: LinkedKeys;
  readonly hasKeys: Uint8Array;
  readonly #onlyKey: Uint8Array;
  /** By command id: 1 if the command uses the selected database. A shard channel is in no database. */
  readonly #usesDatabase: Uint8Array;
  /** By command id: 1 if a bound connection runs the command on its database's owner. */
  readonly #followsBinding: Uint8Array;
  /** By command id: 1 if the command lists or counts keys that it does not name. */
  readonly #listsKeys: Uint8Array;
  readonly #keyPositions = new KeyPositions();

  constructor(
    private readonly table: CommandTable,
    private readonly requests: RequestArena,
    private readonly args: Args,
    private readonly declared: DeclaredFlags,
    private readonly pinned: PinnedDatabases,
    /** Upward link. Undefined outside cluster mode. */
    public authority?: SlotAuthority,
  ) {
    // Any node can end a subscription, so the channels of SUNSUBSCRIBE need no route.
    this.hasKeys = Uint8Array.from(table.rows, ({ id, fullName }) =>
      fullName === "sunsubscribe" ? 0 : table.hasKeys[id]!,
    );
    this.#onlyKey = table.onlyKey;
    this.#followsBinding = Uint8Array.from(table.rows, ({ group, fullName }) =>
      group === "pubsub" || fullName === "info" ? 1 : 0,
    );
    this.#listsKeys = Uint8Array.from(table.rows, ({ command, fullName }) =>
      (coversKeyspace(command) && command.flags.includes("readonly")) || fullName === "cluster|getkeysinslot"
        ? 1
        : 0,
    );
    this.#usesDatabase = Uint8Array.from(table.rows, ({ id, group, command }) =>
      command.usesDatabase === true || (table.hasKeys[id] === 1 && group !== "pubsub") ? 1 : 0,
    );
  }

  /** True if the command needs `route`. */
  isRouted(id: number, client: ClientConnection): boolean {
    return (
      this.hasKeys[id] === 1 ||
      this.pinned.slotOf(client.database || client.boundDatabase) !== undefined ||
      this.#mayMissKeys(id, client)
    );
  }

  /** An operator may inspect the keys of a recovering master, but a proxy would take them for the whole shard. */
  #mayMissKeys(id: number, client: ClientConnection): boolean {
    return this.#listsKeys[id] === 1 && client.sharding === "slot" && this.authority?.isRecovering === true;
  }

  /** Returns the slot of the client's pinned database if the command uses that database or follows it. */
  pinnedSlot(id: number, client: ClientConnection): number | undefined {
    if (client.boundDatabase !== 0 && this.#followsBinding[id] === 1)
      return this.pinned.slotOf(client.boundDatabase);
    if (client.database === 0 || this.#usesDatabase[id] === 0 || client.isMaster) return undefined;
    return this.pinned.slotOf(client.database);
  }

  /** Returns a router that later changes of the cluster's state do not affect. */
  snapshot(): Router {
    const { table, requests, args, declared, pinned, authority } = this;
    const router = new Router(table, requests, args, declared, pinned, authority?.snapshot());
    router.linkedKeys = this.linkedKeys;
    return router;
  }

  /**
   * Routes the request in the argv table. Returns undefined if this node serves it now.
   * @param knownSlot the slot of the command's `likelyKey`, or -1 to compute it
   */
  route(id: number, argc: number, client: ClientConnection, knownSlot = -1): RouteRejection | undefined {
    const pinnedSlot = this.pinnedSlot(id, client);
    if (pinnedSlot !== undefined) return this.#routePinned(id, client, pinnedSlot, knownSlot);
    // Even a write such as FUNCTION LOAD would send the replicas a SELECT.
    if (this.hasKeys[id] === 0) {
      if (this.#mayMissKeys(id, client)) return RECOVERING;
      return (this.table.flags[id]! & flagBit.write) === 0 || client.isMaster
        ? undefined
        : this.pinned.obstacle;
    }
    const { memory } = this.requests;
    const only = this.table.soleKeyAt(id, argc);
    if (only === 0) return this.#routeMultiKey(id, client, knownSlot);
    const slot = knownSlot < 0 ? this.#slotAt(only) : knownSlot;
    memory.u32[SLOT] = slot;
    const { authority } = this;
    if (authority === undefined || authority.serveHere[slot] === 1 || client.isMaster) return undefined;
    const isAsking = client.asking || (this.table.flags[id]! & flagBit.asking) !== 0;
    if (isAsking && authority.servesAsking(slot) && !this.usesLinkedKeys(id))
      return authority.senderRefusal(slot, client);
    return authority.refusal(this.#request(slot, false, id), client);
  }

  #routePinned(
    id: number,
    client: ClientConnection,
    slot: number,
    hashSlot: number,
  ): RouteRejection | undefined {
    const authority = this.authority!;
    if (this.hasKeys[id] === 1) this.locate(id, hashSlot);
    const needsOnlyOwner = this.#followsBinding[id] === 1;
    const obstacle = needsOnlyOwner ? undefined : this.pinned.obstacle;
    if (authority.serveHere[slot] === 1) return obstacle;
    return (
      authority.refusal({ ...this.#request(slot, false, id), isPinned: true, needsOnlyOwner }, client) ??
      obstacle
    );
  }

  /** Replica: returns the error for a script that has turned out to write. A script without a slot has no redirect. */
  redirectToMaster(id: number, slot: number, client: ClientConnection): ReplyError | undefined {
    if (slot === NO_SLOT || client.isMaster) return undefined;
    const request = { ...this.#request(slot, false, id), flags: flagBit.write };
    const rejection = this.authority?.refusal(request, client);
    return rejection instanceof ReplyError ? rejection : undefined;
  }

  /** True if this node serves a database's keys in a hash slot for every client. */
  serves(database: number, hashSlot: number): boolean {
    const { authority, pinned } = this;
    if (authority === undefined) return true;
    if (database === 0) return authority.serveHere[hashSlot] === 1;
    return authority.serveHere[pinned.slotOf(database) ?? hashSlot] === 1 && pinned.obstacle === undefined;
  }

  /** True if all keys of a request in database 0 must be in one slot. */
  get bindsKeys(): boolean {
    return this.authority?.isAlone === false;
  }

  /**
   * Stores the slot of a request that is already admitted.
   * @param knownSlot the slot of the request's keys, or -1 to compute it
   */
  locate(id: number, knownSlot = -1): void {
    const { memory } = this.requests;
    const { table, args } = this;
    const only = this.#onlyKey[id]!;
    if (only > 0 && knownSlot >= 0) {
      memory.u32[SLOT] = knownSlot;
      return;
    }
    let first = only;
    if (only === 0 && findKeys(table, id, args, this.#keyPositions) && this.#keyPositions.count > 0)
      first = this.#keyPositions.earliest;
    if (first > 0 && first < args.count) memory.u32[SLOT] = this.#slotAt(first);
  }

  /** Adds the slots of the request that was just routed to its transaction. */
  addSlotsTo(id: number, transaction: Transaction, client: ClientConnection): void {
    const pinnedSlot = this.pinnedSlot(id, client);
    if (pinnedSlot !== undefined) return transaction.addSlot(pinnedSlot);
    const only = this.#onlyKey[id]!;
    if (only > 0 && only < this.args.count) return transaction.addSlot(this.requests.memory.u32[SLOT]!);
    const positions = this.#keyPositions;
    if (this.hasKeys[id] === 0 || !findKeys(this.table, id, this.args, positions) || positions.count === 0)
      return;
    transaction.addSlot(this.requests.memory.u32[SLOT]!);
    // A lone node allows cross-slot requests, but it may join a cluster before EXEC.
    if (positions.count === 1 || this.authority?.isAlone !== true) return;
    for (let n = 0; n < positions.count; n++) transaction.addSlot(this.#slotAt(positions.position(n)));
  }

  routeTransaction(
    transaction: Transaction,
    id: number,
    client: ClientConnection,
  ): RouteRejection | undefined {
    const { authority } = this;
    const { slot, isCrossSlot } = transaction;
    if (authority === undefined || authority.isAlone || client.isMaster) return undefined;
    const isPinned = slot === this.pinned.slotOf(client.database);
    if (authority.serveHere[slot] === 1 && !isCrossSlot) return isPinned ? this.pinned.obstacle : undefined;
    const eachKey = (visit: KeyVisitor): void =>
      this.eachRequest(id, transaction, (queued) => void this.eachKey(queued, visit));
    let needsOnlyOwner = isPinned && client.boundDatabase !== 0 && client.watchedCount === 0;
    if (needsOnlyOwner)
      this.eachRequest(id, transaction, (queued) => (needsOnlyOwner &&= this.#usesDatabase[queued] === 0));
    const flags = transaction.flags | (this.#mayWriteAfterEffect(id, transaction) ? flagBit.write : 0);
    return authority.refusal({ slot, isCrossSlot, isPinned, needsOnlyOwner, id, flags, eachKey }, client);
  }

  /** True if the transaction publishes and has a script without flags. A replica could not redirect it later. */
  #mayWriteAfterEffect(id: number, transaction: Transaction): boolean {
    let [publishes, mayWrite] = [false, false];
    if ((transaction.flags & flagBit.pubsub) === 0) return false;
    this.eachRequest(id, transaction, (queued) => {
      const flags = this.declared.of(queued);
      publishes ||= hasEffect(flags);
      mayWrite ||=
        this.table.rows[queued]!.command.runs !== undefined && (flags & flagBit.may_replicate) !== 0;
    });
    return publishes && mayWrite;
  }

  /**
   * Visits each key that the current request, or else `transaction`, may write. Visits undefined for a write
   * without key arguments, such as FLUSHALL.
   */
  eachWrittenKey(
    id: number,
    transaction: Transaction | undefined,
    visit: (key: Slice | undefined) => void,
  ): void {
    if (transaction === undefined) this.#eachKeyWrittenBy(id, visit);
    else this.eachRequest(id, transaction, (row) => this.#eachKeyWrittenBy(row, visit));
  }

  #eachKeyWrittenBy(id: number, visit: (key: Slice | undefined) => void): void {
    const { runs, rewritesKey } = this.table.rows[id]!.command;
    const mayWrite =
      (this.table.flags[id]! & flagBit.write) !== 0 || runs !== undefined || rewritesKey === true;
    if (mayWrite && !this.eachKey(id, visit, true)) visit(undefined);
  }

  /** Visits the current request, or else loads each request of `transaction` into the argv table in turn. */
  eachRequest(id: number, transaction: Transaction | undefined, visit: (id: number) => void): void {
    if (transaction === undefined) return visit(id);
    this.requests.within(() =>
      transaction.queue.each(({ argc }) => {
        const { memory, argv } = this.requests;
        memory.u32[ARGC] = argc;
        visit(this.table.resolveAny(memory.bytes, memory.u32, argv, argc));
      }),
    );
  }

  usesLinkedKeys(id: number): boolean {
    return this.table.rows[id]!.command.usesLinkedKeys?.(this.args) === true;
  }

  /**
   * Visits each key of the current request, and the keys that are linked to them. Returns false if it has none.
   * @param mayCreate see `LinkedKeys`
   */
  eachKey(id: number, visit: KeyVisitor, mayCreate = false): boolean {
    const { args, table } = this;
    if (this.hasKeys[id] === 0 || !findKeys(table, id, args, this.#keyPositions)) return false;
    const visitLinked = this.usesLinkedKeys(id) ? (key: Slice): void => visit(key, id) : undefined;
    for (let n = 0; n < this.#keyPositions.count; n++) {
      const key = args.at(this.#keyPositions.position(n));
      visit(key, id);
      if (visitLinked !== undefined) this.linkedKeys.eachLinkedKey(key, mayCreate, visitLinked);
    }
    return this.#keyPositions.count > 0;
  }

  #routeMultiKey(id: number, client: ClientConnection, knownSlot: number): RouteRejection | undefined {
    const { args, authority } = this;
    const { memory } = this.requests;
    if (knownSlot >= 0 && this.table.hasPlainKeys[id] === 1 && !this.bindsKeys) {
      memory.u32[SLOT] = knownSlot;
      return undefined;
    }
    const positions = this.#keyPositions;
    if (!findKeys(this.table, id, args, positions) || positions.count === 0) return undefined;
    const { earliest } = positions;
    const first = positions.position(0);
    const slot = knownSlot >= 0 && first === this.table.likelyKey[id] ? knownSlot : this.#slotAt(first);
    // Outside a cluster, the keys may be in several slots.
    memory.u32[SLOT] = earliest === first ? slot : this.#slotAt(earliest);
    if (authority === undefined || authority.isAlone || client.isMaster) return undefined;
    let isCrossSlot = false;
    for (let n = 1; n < positions.count && !isCrossSlot; n++)
      isCrossSlot = this.#slotAt(positions.position(n)) !== slot;
    if (authority.serveHere[slot] === 1 && !isCrossSlot) return undefined;
    return authority.refusal(this.#request(slot, isCrossSlot, id), client);
  }

  #slotAt(index: number): number {
    const { args } = this;
    return this.requests.memory.wasm.slotOf(args.ptr(index), args.length(index));
  }

  #request(slot: number, isCrossSlot: boolean, id: number): SlotRequest {
    return {
      slot,
      isCrossSlot,
      isPinned: false,
      needsOnlyOwner: false,
      id,
      flags: this.declared.of(id),
      eachKey: (visit) => void this.eachKey(id, visit),
    };
  }
}
