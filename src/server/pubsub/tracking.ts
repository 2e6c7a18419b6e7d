// Client-side caching (CLIENT TRACKING): sends invalidations for the keys that the key feed reports. The
// dispatcher calls this module only while `isActive`.
//
// A request's changes are collected and sent when its reply is complete. The caller receives them after the
// reply: first those that other clients redirect to it, then its own.
import { CLASS_TRACKED, MAX_KEY_PREFIXES } from "../../../assembly/abi.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { clientRow } from "../../commands/connection/rows.ts";
import type { Client, TrackingRequest, TrackingState } from "../../commands/client.ts";
import { flagBit } from "../../commands/flags.ts";
import { findKeys } from "../../commands/getkeys.ts";
import { KeyPositions } from "../../commands/key-finders.ts";
import type { CommandTable } from "../../commands/table.ts";
import { stateAfter, type Tracking } from "../../commands/tracking.ts";
import type { Config } from "../../config/config.ts";
import type { Args } from "../../engine/args.ts";
import { KeyFilter } from "../../engine/key-filter.ts";
import type { Memory } from "../../engine/memory.ts";
import { NEEDS_TRACKING, type Gates } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import type { KeyFeed, KeyListener } from "../writes/key-feed.ts";
import { Broadcasts } from "./broadcasts.ts";
import { bulk } from "./pubsub.ts";
import type { PushPosition, Pushes } from "./pushes.ts";
import { TrackingTable } from "./tracking-table.ts";

/** Keys evicted from an oversized table per call, multiplied by the number of consecutive calls. */
const EVICTIONS_PER_CALL = 100;

/** Stands for all keys. */
const ALL = Symbol("all");

const HEAD = ">2\r\n$10\r\ninvalidate\r\n";
/** A subscribed RESP2 client receives invalidations as messages of this channel. */
const MESSAGE_HEAD = "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n";
const nullFor = (protocol: 2 | 3): string => (protocol === 3 ? "_\r\n" : "$-1\r\n");
const listOf = (keys: readonly string[]): string => `*${keys.length}\r\n${keys.map(bulk).join("")}`;
const brokenRedirectPush = (id: number): string => `>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`;

interface Change {
  /** Undefined for FLUSHALL. */
  readonly database: number | undefined;
  readonly key: string | typeof ALL;
  /** Client ID; 0 for expiry and eviction. */
  readonly changedBy: number;
}

interface TrackingParts {
  readonly table: CommandTable;
  readonly args: Args;
  readonly config: Config;
  readonly pushes: Pushes;
  readonly clients: Clients;
  readonly feed: KeyFeed;
  readonly gates: Gates;
  readonly memory: Memory;
}

export class KeyTracking implements Tracking, KeyListener {
  isActive = false;
  clientCount = 0;
  /** `tracking-table-max-keys`; 0 means no limit. */
  maxKeys = 0;
  /** Connected clients that have ever enabled tracking. The table may contain their IDs. */
  readonly #members = new Set<number>();
  readonly #table: TrackingTable;
  readonly #broadcasts = new Broadcasts();
  readonly #keyPositions = new KeyPositions();
  /** By row ID: 1 if the command does not reset the CLIENT CACHING flag. */
  readonly #preservesCachingFlag: Uint8Array;
  #changes: Change[] = [];
  /** Consecutive calls that found the table too large. */
  #overLimitCount = 0;
  /** While invalidations are sent: the caller, its own invalidations, and the position of pushes to it. */
  #current: ClientConnection | undefined;
  #callerInvalidations: string[] = [];
  #position: PushPosition = "here";

  constructor(private readonly parts: TrackingParts) {
    this.#preservesCachingFlag = Uint8Array.from(parts.table.rows, ({ container }) =>
      container?.command === clientRow ? 1 : 0,
    );
    this.#table = new TrackingTable(this.#members, new KeyFilter(parts.memory, CLASS_TRACKED));
    parts.feed.add(this);
    parts.config.watch("tracking-table-max-keys", (count) => {
      this.maxKeys = count;
      this.#updateGate();
    });
  }

  /** Returns the tracked keys, oldest first. */
  cachedKeys(): IterableIterator<string> {
    return this.#table.keys();
  }

  get keyCount(): number {
    return this.#table.keyCount;
  }

  get itemCount(): number {
    return this.#table.itemCount;
  }

  get prefixCount(): number {
    return this.#broadcasts.prefixCount;
  }

  /** The feed reads this whenever a client starts or stops, so it omits a list that the engine would ignore. */
  get prefixes(): readonly string[] {
    return this.prefixCount > MAX_KEY_PREFIXES ? [] : this.#broadcasts.prefixes;
  }

  get isFiltered(): boolean {
    return this.prefixCount === 0;
  }

  start(client: Client, request: TrackingRequest): void {
    const before = client.tracking;
    if (before === undefined) this.clientCount++;
    client.tracking = stateAfter(request, before);
    for (const prefix of client.tracking.prefixes) this.#broadcasts.add(prefix, client.id);
    this.#members.add(client.id);
    this.#updateActive();
  }

  stop(client: Client): void {
    if (client.tracking === undefined) return;
    for (const prefix of client.tracking.prefixes) this.#broadcasts.remove(prefix, client.id);
    client.tracking = undefined;
    this.clientCount--;
    this.parts.feed.refresh();
  }

  onClientClosed(client: Client): void {
    this.stop(client);
    if (this.#members.delete(client.id)) this.#updateActive();
  }

  /** Call after FLUSHALL or FLUSHDB. */
  onFlushed(database?: number): void {
    if (this.isActive) this.#changes.push({ database, key: ALL, changedBy: 0 });
  }

  changed(database: number, key: string, changedBy: number): void {
    if (this.#table.has(key) || this.#broadcasts.matches(key))
      this.#changes.push({ database, key, changedBy });
  }

  /** Call when a command's reply is complete, also inside a transaction. */
  afterCommand(client: ClientConnection, id: number): void {
    if (this.#changes.length > 0)
      this.#invalidateForCaller(client, this.#awaitsFlush(client, id) ? "before" : "after");
    if (client.tracking === undefined) return;
    this.#remember(client, id);
    this.#updateGate();
    if (client.transaction === undefined && this.#preservesCachingFlag[id] === 0)
      client.tracking.hasCaching = false;
  }

  /** @param id undefined for an unknown command */
  onRejected({ tracking, transaction }: ClientConnection, id: number | undefined): void {
    if (tracking === undefined || transaction !== undefined) return;
    if (id === undefined || this.#preservesCachingFlag[id] === 0) tracking.hasCaching = false;
  }

  /**
   * Sends invalidations for changes made outside of requests. A running request's changes wait for its reply.
   */
  flush(): void {
    if (!this.isActive || this.parts.feed.currentClient !== undefined) return;
    if (this.#changes.length > 0) this.#invalidateChanged();
    this.broadcast();
  }

  /** Sends invalidations for keys that were evicted before the client's request, ahead of its reply. */
  onEvicted(client: ClientConnection): void {
    if (this.#changes.length > 0) this.#invalidateForCaller(client, "here");
  }

  /** Sends the BCAST invalidations. Call it between batches of requests. */
  broadcast(): void {
    this.#broadcasts.take((id, keys, changes) => {
      const client = this.parts.clients.get(id);
      if (client?.tracking === undefined) return;
      const { noLoop } = client.tracking;
      const invalidated = keys.filter((key) => {
        const { changedBy, databases } = changes.get(key)!;
        return !(noLoop && changedBy === id) && databases.some((each) => client.canAccessDatabase(each));
      });
      if (invalidated.length > 0) this.#sendInvalidation(client, client.tracking, listOf(invalidated));
    });
  }

  get hasWatchedKeys(): boolean {
    return this.#table.keyCount > 0 || this.#broadcasts.prefixCount > 0;
  }

  get #isOverLimit(): boolean {
    return this.maxKeys > 0 && this.clientCount > 0 && this.#table.keyCount > this.maxKeys;
  }

  #updateGate(): void {
    this.parts.gates.set(NEEDS_TRACKING, this.#isOverLimit);
    if (!this.#isOverLimit) this.#overLimitCount = 0;
  }

  #updateActive(): void {
    this.isActive = this.#members.size > 0;
    this.#updateGate();
    this.parts.feed.refresh();
    if (this.isActive) return;
    this.#table.clear();
    this.#changes = [];
  }

  #remember({ id: client, tracking }: ClientConnection, row: number): void {
    const { table, args } = this.parts;
    if (tracking === undefined || (table.flags[row]! & flagBit.readonly) === 0) return;
    if (table.rows[row]!.command.runs !== undefined) return; // its inner commands have recorded their keys
    const { scope, hasCaching } = tracking;
    if (scope === "broadcast" || (scope === "optin" && !hasCaching) || (scope === "optout" && hasCaching))
      return;
    if ((table.flags[row]! & flagBit.pubsub) !== 0 || !findKeys(table, row, args, this.#keyPositions)) return;
    for (let n = 0; n < this.#keyPositions.count; n++)
      this.#table.remember(args.latin1(this.#keyPositions.position(n)), client);
  }

  #invalidateForCaller(client: ClientConnection, position: PushPosition): void {
    this.#current = client;
    this.#position = position;
    this.#invalidateChanged();
    this.#current = undefined;
    const bodies = this.#callerInvalidations;
    this.#callerInvalidations = [];
    for (const body of bodies)
      if (client.tracking !== undefined) this.#sendInvalidation(client, client.tracking, body);
    this.#position = "here";
  }

  /** True for a synchronous flush. Redis blocks its caller, who therefore gets the invalidation before the reply. */
  #awaitsFlush(client: ClientConnection, id: number): boolean {
    const { table, args } = this.parts;
    const { fullName } = table.rows[id]!;
    if (fullName !== "flushall" && fullName !== "flushdb") return false;
    return !client.cannotBlock && !(args.count > 1 && args.is(1, "ASYNC"));
  }

  #invalidateChanged(): void {
    const changes = this.#changes;
    this.#changes = [];
    for (const { database, key, changedBy } of changes) {
      if (key === ALL) {
        this.#invalidateAll(database);
        continue;
      }
      this.#broadcasts.changed(database!, key, changedBy);
      this.#invalidate(key, database);
    }
  }

  /** @param database where the key has changed. A client that may not access it keeps its entry, and learns nothing. */
  #invalidate(key: string, database?: number): void {
    for (const id of this.#table.take(key)) {
      const client = this.parts.clients.get(id);
      if (client?.tracking === undefined || client.tracking.scope === "broadcast") continue;
      if (database !== undefined && !client.canAccessDatabase(database)) this.#table.remember(key, id);
      else if (client !== this.#current) this.#sendInvalidation(client, client.tracking, listOf([key]));
      else if (!client.tracking.noLoop) this.#callerInvalidations.push(listOf([key]));
    }
  }

  #invalidateAll(database: number | undefined): void {
    let keepsTable = false;
    for (const client of this.parts.clients.all()) {
      if (client.tracking === undefined) continue;
      if (database !== undefined && !client.canAccessDatabase(database)) {
        keepsTable = true;
        continue;
      }
      const body = nullFor(client.protocol);
      if (client === this.#current) this.#callerInvalidations.push(body);
      else this.#sendInvalidation(client, client.tracking, body);
    }
    if (!keepsTable) this.#table.clear();
  }

  tick(): void {
    if (this.isActive) this.enforceKeyLimit();
  }

  /**
   * Evicts and invalidates keys above `tracking-table-max-keys`. Called before each request and by the cron.
   */
  enforceKeyLimit(): void {
    if (!this.#isOverLimit) return this.#updateGate();
    this.#overLimitCount++;
    let effort = EVICTIONS_PER_CALL * this.#overLimitCount;
    while (effort-- > 0 && this.#table.keyCount > this.maxKeys) {
      const key = this.#table.oldest;
      if (key !== undefined) this.#invalidate(key);
    }
  }

  /** @param body the invalidated keys, as RESP */
  #sendInvalidation(owner: ClientConnection, tracked: TrackingState, body: string): void {
    const { redirect } = tracked;
    const target = redirect === 0 ? owner : this.parts.clients.get(redirect);
    if (target === undefined) {
      tracked.isBroken = true;
      if (owner.protocol === 3) this.#push(owner, brokenRedirectPush(redirect));
    } else if (target.protocol === 3) {
      this.#push(target, HEAD + body);
    } else if (redirect !== 0 && target.subscriptions !== undefined) {
      this.#push(target, MESSAGE_HEAD + body);
    }
  }

  #push(target: ClientConnection, text: string): void {
    this.parts.clients.requireAcksFor(target);
    this.parts.pushes.send(target, bytesOf(text), this.#position);
  }
}
