// The Context of command handlers. A node has one instance and reuses it for every request.
import { EVENT_OVERWRITTEN, EVENT_TYPE_CHANGED, TYPE_NONE } from "../../../assembly/abi.ts";
import { RECORDED } from "../../../assembly/status.ts";
import type { Context, Server } from "../../commands/context.ts";
import type { EngineCommand } from "../../engine/exports.ts";
import { InnerRequests, type Word } from "../../engine/inner.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Rdb } from "../../engine/rdb.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Parts } from "./parts.ts";

type ContextParts = Parts<"memory" | "requests" | "replies" | "changes" | "keys" | "rdb">;

export class RequestContext implements Context {
  /** Upward link. */
  server!: Server;
  readonly keys: Keys;
  readonly rdb: Rdb;
  #client: ClientConnection | undefined;
  /** Indexes of the arguments that the slow log and MONITOR must not show. */
  readonly #redacted = new Set<number>();
  readonly #inner: InnerRequests;

  constructor(private readonly parts: ContextParts) {
    this.keys = parts.keys;
    this.rdb = parts.rdb;
    this.#inner = new InnerRequests(parts.requests);
  }

  begin(client: ClientConnection): void {
    this.parts.changes.begin();
    this.#client = client;
  }

  /**
   * Propagates the handler's changes in `database`. The request's bytes are at `from` up to `to`. If that
   * range is empty, the record is encoded from the arguments.
   */
  end(database: number, from: number, to: number): void {
    const { changes } = this.parts;
    changes.commit(database, from, to);
    changes.handleEvents();
  }

  redact(index: number): void {
    this.#redacted.add(index);
  }

  clearRedactions(): void {
    if (this.#redacted.size > 0) this.#redacted.clear();
  }

  isRedacted(index: number): boolean {
    return this.#redacted.has(index);
  }

  get nowMs(): number {
    return this.parts.memory.nowMs;
  }

  get steadyMs(): number {
    return this.parts.memory.steadyMs;
  }

  get client(): ClientConnection {
    if (this.#client === undefined) throw new Error("the request context was used outside of a request");
    return this.#client;
  }

  changed(count = 1): void {
    this.parts.changes.changed(count);
  }

  get isLogged(): boolean {
    return this.parts.changes.isLogged;
  }

  relay(): void {
    this.parts.changes.propagateMessage(this.parts.memory.database);
  }

  run(command: EngineCommand, words: readonly Word[], keyAt = 1, head = 0): boolean {
    const { memory, changes, replies } = this.parts;
    const replyAt = replies.length;
    const status = this.#inner.run(command, words, keyAt);
    if (head > 0) replies.cut(replyAt, head);
    if (status === 0) replies.truncate(replyAt);
    else if (status >= RECORDED) changes.propagateRewritten(status - RECORDED, memory.database);
    else changes.propagate(memory.database, words);
    return status > 0;
  }

  runAtomically(command: EngineCommand, words: readonly Word[]): void {
    this.parts.changes.inUnit(() => this.run(command, words));
  }

  read(command: EngineCommand, words: readonly Word[], keyAt = 1): void {
    this.#inner.run(command, words, keyAt);
  }

  notify(kind: number, key: Slice | Uint8Array, database = this.parts.memory.database): void {
    this.parts.changes.notify(database, kind, key);
  }

  typeToOverwrite(key: Slice, database = this.parts.memory.database): number {
    const { memory } = this.parts;
    const isWanted = memory.isEventEnabled(EVENT_OVERWRITTEN) || memory.isEventEnabled(EVENT_TYPE_CHANGED);
    return isWanted ? this.keys.typeIn(database, key) : TYPE_NONE;
  }

  notifyOverwrite(oldType: number, key: Slice, database = this.parts.memory.database): void {
    if (oldType === TYPE_NONE) return;
    this.notify(EVENT_OVERWRITTEN, key, database);
    // The new value may have expired already. Its deletion here would be logged before the write.
    const type = this.keys.asStored(() => this.keys.typeIn(database, key));
    if (type !== oldType) this.notify(EVENT_TYPE_CHANGED, key, database);
  }

  countAsExpired(): void {
    this.parts.changes.expiredKeys++;
  }

  propagate(...parts: readonly (string | Slice | Uint8Array)[]): void {
    this.parts.changes.propagate(this.parts.memory.database, parts);
  }

  propagateEncoded(requests: readonly Uint8Array[]): void {
    this.parts.changes.propagateEncoded(this.parts.memory.database, requests);
  }
}
