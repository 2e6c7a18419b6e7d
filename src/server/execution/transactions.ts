// MULTI and WATCH: queues or rejects requests after MULTI, and decides whether EXEC may run them.
import type { Client } from "../../commands/client.ts";
import type { Transactions } from "../../commands/context.ts";
import type { Args } from "../../engine/args.ts";
import { abortedBy, ReplyError, TRANSACTION_ABORTED } from "../../resp/errors.ts";
import { type ClientConnection, connectionOf } from "../connections/client.ts";
import { POSTPONE, NEEDS_MEMORY, NEEDS_PREPARATION, NEEDS_TRACKING } from "../base/gates.ts";
import type { DeclaredFlags } from "./scripting/declared-flags.ts";
import type { RouteRejection, Router } from "./router.ts";
import { Transaction } from "../connections/transaction.ts";
import { Watches } from "./watches.ts";
import type { Parts } from "./parts.ts";
import { Emitter } from "../base/emitter.ts";

/** How a command is treated after MULTI. */
const QUEUED = 0;
const REFUSED = 1;
const ENDS = 2;
const EXECUTES = 3;
const ROLES = { refused: REFUSED, ends: ENDS, executes: EXECUTES } as const;

interface TransactionParts extends Parts<
  "logs" | "table" | "requests" | "args" | "keys" | "gates" | "feed" | "conditions" | "config"
> {
  readonly router: Router;
  readonly declared: DeclaredFlags;
}

export class NodeTransactions implements Transactions {
  readonly watches: Watches;
  /** Emitted before a database, or every database, gets other contents without key events. */
  readonly replacing = new Emitter<[database: number | undefined]>();
  /** By command id: one of the constants above. */
  readonly #roles: Uint8Array;
  readonly #selectsDatabase: Uint8Array;
  /** A finished transaction, which the next MULTI reuses. */
  #spare: Transaction | undefined;

  constructor(private readonly parts: TransactionParts) {
    const { table, requests, keys, feed } = parts;
    this.watches = new Watches(requests.memory, keys);
    feed.add(this.watches);
    this.#roles = Uint8Array.from(table.rows, ({ command: { duringMulti } }) =>
      duringMulti === undefined ? QUEUED : ROLES[duringMulti],
    );
    this.#selectsDatabase = Uint8Array.from(table.rows, ({ command }) => (command.selectsDatabase ? 1 : 0));
  }

  begin(client: Client): void {
    const connection = connectionOf(client);
    const transaction = this.#spare ?? new Transaction(this.parts.requests);
    this.#spare = undefined;
    transaction.streamBytes = connection.decoder.at - connection.decoder.start;
    connection.transaction = transaction;
    connection.recordLogOffsets(this.parts.logs);
  }

  discard(client: Client): void {
    const connection = connectionOf(client);
    connection.transaction?.reset();
    this.#spare ??= connection.transaction;
    connection.transaction = undefined;
    this.unwatch(client);
  }

  watch(client: Client, args: Args, index: number): void {
    this.watches.add(connectionOf(client), args.at(index));
  }

  unwatch(client: Client): void {
    const connection = connectionOf(client);
    this.watches.drop(connection);
    connection.isDirty = false;
  }

  beforeFlush(database?: number): void {
    this.watches.beforeFlush(database);
  }

  beforeSwap(a: number, b: number): void {
    this.watches.beforeSwap(a, b);
    for (const database of [a, b]) this.replacing.emit(database);
  }

  /** Called before a full sync replaces the data. */
  beforeReplace(): void {
    this.watches.beforeReplace();
    this.replacing.emit(undefined);
  }

  /** Fails the watches in the pinned databases whose changes this node may no longer see. */
  routesChanged(isElsewhere: (slot: number, isBound: boolean) => boolean): void {
    const { pinned } = this.parts.keys;
    if (pinned.isOn)
      this.watches.beforeReplace(
        (database, client) =>
          database !== 0 && isElsewhere(pinned.slotOf(database)!, client.boundDatabase === database),
      );
  }

  /** If the client's batch is still running, the dispatcher calls this again after the batch. */
  onClientClosed(client: ClientConnection): void {
    if (!client.isRunning) this.discard(client);
  }

  isExec(id: number): boolean {
    return this.#roles[id] === EXECUTES;
  }

  isQueued(id: number): boolean {
    return this.#roles[id] === QUEUED;
  }

  /** Returns the additional gates that a request needs after MULTI. */
  needs(transaction: Transaction, id: number): number {
    const role = this.#roles[id];
    if (role === EXECUTES) return transaction.needs;
    if (role === ENDS) return 0;
    // A full node queues reads and deletions in its reserve, which snapshots need too.
    const { ceiling } = this.parts.requests.memory;
    const isLong = ceiling.isNear && transaction.queue.length > ceiling.fixedReserveBytes / 4;
    return isLong ? NEEDS_MEMORY : 0;
  }

  /** True for a SELECT after which the transaction would run in a database that it was not routed for. */
  leavesDatabase({ database, isMaster }: ClientConnection, id: number): boolean {
    const { args, keys } = this.parts;
    return (
      this.#selectsDatabase[id] === 1 && keys.pinned.isOn && !isMaster && args.latin1(1) !== `${database}`
    );
  }

  /** Routes the transaction if the request is EXEC. */
  route(client: ClientConnection, id: number): RouteRejection | undefined {
    const { transaction } = client;
    if (this.#roles[id] !== EXECUTES || transaction === undefined) return undefined;
    // Only the owner of a pinned database knows whether a watched key has changed.
    if (transaction.slot < 0 && client.watchedCount > 0)
      transaction.slot = this.parts.keys.pinned.slotOf(client.database) ?? -1;
    if (transaction.slot < 0) return undefined;
    const refusal = this.parts.router.routeTransaction(transaction, id, client);
    if (refusal !== undefined && refusal !== POSTPONE) this.discard(client);
    return refusal;
  }

  /** Aborts the client's transaction because a request was rejected. Returns the error to reply with. */
  onRejected(client: ClientConnection, id: number, refusal: ReplyError): ReplyError {
    if (this.#roles[id] === EXECUTES) {
      this.discard(client);
      return refusal.message.startsWith("REDIRECT ") ? refusal : abortedBy(refusal);
    }
    if (client.transaction !== undefined) client.transaction.isAborted = true;
    return refusal;
  }

  /** Queues the current request, unless EXEC is bound to fail. Returns false if memory runs out. */
  queue(client: ClientConnection, transaction: Transaction, id: number): boolean {
    const { config, gates, args, declared, router } = this.parts;
    const { decoder } = client;
    const selected = this.#selectsDatabase[id] === 1 ? (args.number(1) ?? -1) : -1;
    if (selected >= 0 && selected < config.number("databases")) transaction.queuedDatabase = selected;
    if (transaction.isAborted || client.isDirty) return true;
    if (!transaction.queue.add(decoder, args, client.isMaster)) return false;
    transaction.streamBytes += decoder.at - decoder.start;
    const flags = declared.of(id);
    transaction.addRequirements(gates.needsWith(id, flags) & ~(NEEDS_TRACKING | NEEDS_PREPARATION), flags);
    transaction.selectsDatabase ||= this.#selectsDatabase[id] === 1 && !args.is(1, "0");
    router.addSlotsTo(id, transaction, client);
    return true;
  }

  watchedKeys(): Iterable<Uint8Array> {
    return this.watches.watchedKeys();
  }

  get watchedKeyCount(): number {
    return this.watches.keyCount;
  }

  /** Unwatches all keys and returns false if one changed. Throws if a queued request was rejected. */
  mayRun(client: ClientConnection, transaction: Transaction): boolean {
    this.watches.recheck(client);
    const { isDirty } = client;
    transaction.queuedDatabase = undefined;
    this.unwatch(client);
    if (transaction.isAborted) throw TRANSACTION_ABORTED;
    return !isDirty;
  }
}
