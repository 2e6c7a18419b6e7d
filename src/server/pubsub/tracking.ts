// Tells clients that cache what they read which of it has changed (CLIENT TRACKING). While no connected client has
// asked for it nothing here runs: the dispatcher looks at `isActive`. Which keys changed is the key feed's to find out.
//
// A request's changes are gathered while it runs and told when its reply stands. Who changed a key that it had cached is
// told after the reply; a connection that is told on behalf of another, and changed the key itself, before it.
import type { Client } from "../../commands/context.ts";
import { clientRow } from "../../commands/connection/rows.ts";
import { flagBit } from "../../commands/flags.ts";
import { findKeys, KeyPositions } from "../../commands/getkeys.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { TrackingState, Tracking, TrackingRequest } from "../../commands/tracking.ts";
import type { Args } from "../../engine/args.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { Broadcasts } from "./broadcasts.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import { NEEDS_TRACKING, type Gates } from "../base/gates.ts";
import type { Config } from "../../config/config.ts";
import type { KeyFeed, KeyListener } from "../writes/key-feed.ts";
import type { PushPosition, Pushes } from "./pushes.ts";
import { TrackingTable } from "./tracking-table.ts";

/** Keys forgotten at one request while the table is too large; each further request in a row does that much more. */
const EVICTIONS_PER_CALL = 100;

/** In place of a key: all keys. */
const ALL = Symbol("all");

const HEAD = ">2\r\n$10\r\ninvalidate\r\n";
/** What a client of RESP2 is told that is subscribed to anything, as if to a channel of this name. */
const MESSAGE_HEAD = "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n";
const nullFor = (protocol: 2 | 3): string => (protocol === 3 ? "_\r\n" : "$-1\r\n");
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const listOf = (keys: readonly string[]): string => `*${keys.length}\r\n${keys.map(bulk).join("")}`;
const brokenRedirectPush = (id: number): string => `>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`;

interface Change {
  readonly key: string | typeof ALL;
  /** Id of the client that made it; 0 = none, the key expired. */
  readonly changedBy: number;
}

export interface TrackingParts {
  readonly table: CommandTable;
  readonly args: Args;
  readonly config: Config;
  readonly pushes: Pushes;
  readonly clients: Clients;
  readonly feed: KeyFeed;
  readonly gates: Gates;
}

export class KeyTracking implements Tracking, KeyListener {
  /** Whether requests are looked at. */
  isActive = false;
  /** Clients that have tracking on. */
  clientCount = 0;
  /** tracking-table-max-keys; 0 = no limit. */
  maxKeys = 0;
  /** Connected clients that have had tracking on: the table may hold their ids. */
  readonly #members = new Set<number>();
  readonly #table = new TrackingTable();
  readonly #broadcasts = new Broadcasts();
  readonly #keyPositions = new KeyPositions();
  /** By row id: 1 = CLIENT CACHING outlives it. */
  readonly #preservesCachingFlag: Uint8Array;
  #changes: Change[] = [];
  /** Requests in a row that found the table too large. */
  #overLimitCount = 0;
  /** While changes are told: whose they are, what it is told itself, and where it is told what others are to know. */
  #current: ClientConnection | undefined;
  #callerInvalidations: string[] = [];
  #position: PushPosition = "here";

  constructor(private readonly parts: TrackingParts) {
    this.#preservesCachingFlag = Uint8Array.from(parts.table.rows, ({ container }) =>
      container?.command === clientRow ? 1 : 0,
    );
    parts.feed.add(this);
    parts.config.watch("tracking-table-max-keys", (count) => (this.maxKeys = count));
  }

  /** Those that clients have read, the one read first before the others. */
  cachedKeys(): Iterator<string> {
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

  start(client: Client, request: TrackingRequest): void {
    const before = client.tracking;
    if (before === undefined) this.clientCount++;
    const added = request.scope === "broadcast" && request.prefixes.length === 0 ? [""] : request.prefixes;
    for (const prefix of added) this.#broadcasts.add(prefix, client.id);
    const prefixes = [...new Set([...(before?.prefixes ?? []), ...added])].toSorted();
    client.tracking = { ...request, prefixes, hasCaching: before?.hasCaching ?? false, isBroken: false };
    this.#members.add(client.id);
    this.#updateActive();
  }

  stop(client: Client): void {
    if (client.tracking === undefined) return;
    for (const prefix of client.tracking.prefixes) this.#broadcasts.remove(prefix, client.id);
    client.tracking = undefined;
    this.clientCount--;
  }

  onClientClosed(client: Client): void {
    this.stop(client);
    if (this.#members.delete(client.id)) this.#updateActive();
  }

  /** All keys are gone, or all of a database. */
  onFlushed(): void {
    if (this.isActive) this.#changes.push({ key: ALL, changedBy: 0 });
  }

  changed(_database: number, key: string, changedBy: number): void {
    if (this.#table.has(key) || this.#broadcasts.matches(key)) this.#changes.push({ key, changedBy });
  }

  /** A request has run, and its reply stands or, if it is one of a transaction, its part of one. */
  afterCommand(client: ClientConnection, id: number): void {
    if (this.#changes.length > 0)
      this.#invalidateForCaller(client, this.#repliesBeforeWrite(id) ? "after" : "before", "after");
    this.#remember(client, id);
    if (
      client.transaction === undefined &&
      client.tracking !== undefined &&
      this.#preservesCachingFlag[id] === 0
    )
      client.tracking.hasCaching = false;
  }

  /** A request did not run. @param id undefined = there is no such command */
  onRejected({ tracking, transaction }: ClientConnection, id: number | undefined): void {
    if (tracking === undefined || transaction !== undefined) return;
    if (id === undefined || this.#preservesCachingFlag[id] === 0) tracking.hasCaching = false;
  }

  /** Tells what changed outside of requests; what a running request does waits for its reply. */
  flush(): void {
    if (!this.isActive || this.parts.feed.currentClient !== undefined) return;
    this.#invalidateChanged();
    this.broadcast();
  }

  /** Keys may have been evicted for a client's request, which is about to run: that is told before its reply. */
  onEvicted(client: ClientConnection): void {
    if (this.#changes.length > 0) this.#invalidateForCaller(client, "here", "here");
  }

  /** Tells changed keys to those who are told by prefix. To be called between batches of requests. */
  broadcast(): void {
    this.#broadcasts.take((id, keys, changedBy) => {
      const client = this.parts.clients.get(id);
      if (client?.tracking === undefined) return;
      const invalidated = client.tracking.noLoop ? keys.filter((key) => changedBy.get(key) !== id) : keys;
      if (invalidated.length > 0) this.#sendInvalidation(client, client.tracking, listOf(invalidated));
    });
  }

  /** Whether anybody could be told of any key. */
  get hasWatchedKeys(): boolean {
    return this.#table.keyCount > 0 || this.#broadcasts.prefixCount > 0;
  }

  #updateActive(): void {
    this.isActive = this.#members.size > 0;
    this.parts.gates.set(NEEDS_TRACKING, this.isActive);
    this.parts.feed.refresh();
    if (this.isActive) return;
    this.#table.clear();
    this.#changes = [];
  }

  #remember({ id: client, tracking, scriptKeys }: ClientConnection, row: number): void {
    const { table, args } = this.parts;
    if (tracking === undefined || (table.flags[row]! & flagBit.readonly) === 0) return;
    if (table.rows[row]!.command.runs !== undefined) return; // what it read has been remembered
    const { scope, hasCaching } = tracking;
    if (scope === "broadcast" || (scope === "optin" && !hasCaching) || (scope === "optout" && hasCaching))
      return;
    if (scriptKeys !== undefined) {
      for (const key of scriptKeys) this.#table.remember(key, client);
      return;
    }
    if ((table.flags[row]! & flagBit.pubsub) !== 0 || !findKeys(table, row, args, this.#keyPositions)) return;
    for (let n = 0; n < this.#keyPositions.count; n++)
      this.#table.remember(args.latin1(this.#keyPositions.position(n)), client);
  }

  /** @param redirectPosition where the client is told what it is to hear on behalf of others, `callerPosition` where its own */
  #invalidateForCaller(
    client: ClientConnection,
    redirectPosition: PushPosition,
    callerPosition: PushPosition,
  ): void {
    this.#current = client;
    this.#position = redirectPosition;
    this.#invalidateChanged();
    this.#current = undefined;
    this.#position = callerPosition;
    const bodies = this.#callerInvalidations;
    this.#callerInvalidations = [];
    for (const body of bodies)
      if (client.tracking !== undefined) this.#sendInvalidation(client, client.tracking, body);
    this.#position = "here";
  }

  /** Whether the request at hand answers before it changes what it reads; SET reads only for its GET. */
  #repliesBeforeWrite(id: number): boolean {
    const { table, args } = this.parts;
    if (table.rows[id]!.command.repliesFirst !== true) return false;
    return findKeys(table, id, args, this.#keyPositions) && !this.#keyPositions.flags(0).includes("OW");
  }

  #invalidateChanged(): void {
    const changes = this.#changes;
    this.#changes = [];
    for (const { key, changedBy } of changes) {
      if (key === ALL) {
        this.#invalidateAll();
        continue;
      }
      this.#broadcasts.changed(key, changedBy);
      this.#invalidate(key);
    }
  }

  #invalidate(key: string): void {
    for (const id of this.#table.take(key)) {
      const client = this.parts.clients.get(id);
      if (client?.tracking === undefined || client.tracking.scope === "broadcast") continue;
      if (client !== this.#current) this.#sendInvalidation(client, client.tracking, listOf([key]));
      else if (!client.tracking.noLoop) this.#callerInvalidations.push(listOf([key]));
    }
  }

  /** No key is what it was. */
  #invalidateAll(): void {
    for (const client of this.parts.clients.all()) {
      if (client.tracking === undefined) continue;
      const body = nullFor(client.protocol);
      if (client === this.#current) this.#callerInvalidations.push(body);
      else this.#sendInvalidation(client, client.tracking, body);
    }
    this.#table.clear();
  }

  tick(): void {
    if (this.isActive) this.enforceKeyLimit();
  }

  /** What has no room in the table is told as if it had changed. To be called before a request runs, and now and then. */
  enforceKeyLimit(): void {
    if (this.maxKeys === 0 || this.clientCount === 0 || this.#table.keyCount <= this.maxKeys) {
      this.#overLimitCount = 0;
      return;
    }
    this.#overLimitCount++;
    for (
      let effort = EVICTIONS_PER_CALL * this.#overLimitCount;
      effort > 0 && this.#table.keyCount > this.maxKeys;
      effort--
    ) {
      const key = this.#table.oldest;
      if (key !== undefined) this.#invalidate(key);
    }
  }

  /** @param body what is invalid, as RESP */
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
    this.parts.pushes.send(target, bytesOf(text), this.#position);
  }
}
