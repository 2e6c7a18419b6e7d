// The sink that writes keys to a cluster or a single server. It overwrites existing keys, and applies the writes of
// a slot exactly once and in order, also while the slot migrates. A failover or a lost connection stops it.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import { type Deployment, REPLY_TIMEOUT_MS } from "../deployment.ts";
import { keySlot, layoutOf, type SlotLayout } from "../key-slots.ts";
import { type KeySink, LENGTH_COMMANDS, type PieceSink, type PiecesType, type SourceKey } from "../model.ts";
import { Omissions } from "../omissions.ts";
import { CommandCursor } from "../resp-cursor.ts";
import { TargetClock } from "./clock.ts";
import { copyRequest, encodeRestore, encodeSet, encodeUnlink, expiryText } from "./encoding.ts";
import { Libraries } from "./libraries.ts";
import { isMarkerKey, type Marker, MARKER_KEY, parseMarker } from "./marker.ts";
import type { OnReplies } from "./routing/batch.ts";
import { refusalError } from "./routing/errors.ts";
import { Router } from "./routing/router.ts";
import { ANY_DATABASE, type TargetLink } from "./routing/target-link.ts";
import { Tally } from "./tally.ts";
import { ValueLength } from "./value-length.ts";

/**
 * The methods that write return at once and copy their arguments. `ready`, `flushed` and `failure` report their
 * errors, as OperatorErrors.
 */
export class TargetWriter implements Omit<KeySink, "unsupported"> {
  /** True if the run sends commands that append or increment, which two simultaneous runs would both apply. */
  hasAppended = false;
  /** True to keep a library of the target that has the same name. */
  keepsLibraries = false;
  /** False to keep a key of the target if the source's key of that name has expired. */
  deletesExpired = true;
  /** True if the target may evict keys, including a value that is being written. */
  allowsEviction = false;
  /** With `allowsEviction`: the keys that were shorter than their pieces when the last piece had been written. */
  readonly shortKeys: SourceKey[] = [];
  readonly tally: Tally;
  readonly omissions = new Omissions();
  readonly #libraries = new Libraries();
  #marker: string | undefined;
  /** A time that every master has passed. Updated in `ready`, to avoid reading the clock for each key. */
  #pastMs: number;

  private constructor(
    private readonly router: Router,
    private readonly isCluster: boolean,
    private readonly layout: SlotLayout,
    readonly clock: TargetClock,
  ) {
    this.#pastMs = clock.earliestMs;
    this.tally = new Tally(this.#pastMs);
    router.masters.onJoined = (link) => {
      for (const code of this.#libraries.values()) this.#load(link, bytesOf(code));
    };
  }

  /** @param replyTimeoutMs a master that is silent for this long fails the writer */
  static async open(deployment: Deployment, replyTimeoutMs = REPLY_TIMEOUT_MS): Promise<TargetWriter> {
    const router = new Router(deployment, replyTimeoutMs);
    try {
      await router.masters.recordRoles();
      return new TargetWriter(
        router,
        deployment.isCluster,
        layoutOf(deployment.shards),
        await TargetClock.read(router.masters.links, deployment.shards),
      );
    } catch (error) {
      router.close();
      throw error;
    }
  }

  /** The number of keys that were passed to the sink and written. */
  get keys(): number {
    return this.tally.written;
  }

  /** The number of keys that were not written, because they had expired on the target's clock. */
  get expiredKeys(): number {
    return this.tally.expired;
  }

  /** The number of distinct function libraries that were loaded. */
  get libraries(): number {
    return this.#libraries.size - (this.omissions.counts.existingLibraries ?? 0);
  }

  /** Rejects when the writer fails. Never resolves. */
  get failure(): Promise<never> {
    return this.router.failure;
  }

  /** From now on, the writer fails instead of making a master evict keys. */
  avoidEviction(): void {
    this.router.avoidsEviction = true;
  }

  wants({ key }: SourceKey): boolean {
    return !isMarkerKey(key);
  }

  library(code: Uint8Array): void {
    if (this.#libraries.add(code)) for (const link of this.router.masters.links) this.#load(link, code);
  }

  string(key: SourceKey, value: Uint8Array): void {
    if (this.#dropIfExpired(key)) return;
    encodeSet(this.router, this.slotOf(key.database, key.key), key, value);
    this.tally.add(key.expireAtMs);
  }

  payload(key: SourceKey, blocks: readonly Uint8Array[]): void {
    if (this.#dropIfExpired(key)) return;
    encodeRestore(this.router, this.slotOf(key.database, key.key), key, blocks);
    this.tally.add(key.expireAtMs);
  }

  pieces(source: SourceKey, type: PiecesType): PieceSink {
    if (this.#dropIfExpired(source)) return { add: () => {}, end: () => {} };
    this.delete(source.database, source.key);
    return this.append(source, type, (vanishesAtMs) => this.tally.add(vanishesAtMs));
  }

  /**
   * Sends the pieces of a value to a key that does not exist.
   * @param onEnd receives the earliest time at which the key can vanish, or Infinity
   * @param onShort is called instead of adding the key to `shortKeys`
   */
  append(
    source: SourceKey,
    type: PiecesType,
    onEnd: (vanishesAtMs: number) => void,
    onShort?: () => void,
  ): PieceSink {
    this.hasAppended ||= type === "list" || type === "string" || type === "stream";
    const { database, expireAtMs } = source;
    const key = new Uint8Array(source.key);
    const slot = this.slotOf(database, key);
    /** A hash vanishes with its last field, which cannot happen before its latest field expiry. */
    let lastFieldExpiryMs: number | undefined;
    const length = this.allowsEviction ? new ValueLength() : undefined;
    return {
      add: (requests) => {
        length?.add(requests);
        const cursor = new CommandCursor(requests);
        for (let start = 0; cursor.nextCommand(); start = cursor.at) {
          if (cursor.is("HPEXPIREAT")) {
            const atMs = cursor.readFieldExpiryMs();
            lastFieldExpiryMs = Math.max(lastFieldExpiryMs ?? 0, atMs);
            // The fields follow the word FIELDS and their number.
            if (atMs < this.#pastMs) this.omissions.add("expiredFields", undefined, cursor.argumentsLeft - 2);
          }
          copyRequest(this.router, database, slot, requests.subarray(start, cursor.skipArguments()), 1);
        }
      },
      end: () => {
        if (length !== undefined)
          this.send(database, slot, encodeRequest([LENGTH_COMMANDS[type], key]), 1, ([found]) => {
            if (typeof found !== "number" || found === 0 || found >= length.leastAt(this.clock.latestMs))
              return;
            if (onShort === undefined) this.shortKeys.push({ ...source, key });
            else onShort();
          });
        if (expireAtMs !== undefined)
          this.send(database, slot, encodeRequest(["PEXPIREAT", key, expiryText(expireAtMs)]), 1);
        onEnd(Math.min(expireAtMs ?? Infinity, lastFieldExpiryMs ?? Infinity));
      },
    };
  }

  delete(database: number, key: Uint8Array): void {
    encodeUnlink(this.router, database, this.slotOf(database, key), key);
  }

  /**
   * Sends `count` encoded commands of one slot, none of which is SELECT. A MULTI … EXEC block stays together. A single
   * server ignores the slot.
   * @param onReplies receives `count` replies, with byte strings. It must handle the errors of its commands, such as
   * WRONGTYPE. Without it, any error fails the writer. An error of the node, such as OOM, always does.
   */
  send(database: number, slot: number, requests: Uint8Array, count: number, onReplies?: OnReplies): void {
    const routed = this.isCluster ? slot : 0;
    if (count === 1) return copyRequest(this.router, database, routed, requests, 1, onReplies);
    const all: ReplyValue[] = [];
    let unanswered = count;
    // During a migration, the replies of different keys can arrive in another order.
    const collectAt = (index: number): OnReplies | undefined =>
      onReplies &&
      ((replies) => {
        for (const [i, reply] of replies.entries()) all[index + i] = reply;
        unanswered -= replies.length;
        if (unanswered === 0) onReplies(all);
      });
    const cursor = new CommandCursor(requests);
    for (let start = 0, index = 0; cursor.nextCommand(); start = cursor.at) {
      let commands = 1;
      if (cursor.is("MULTI")) while (!cursor.is("EXEC") && cursor.nextCommand()) commands++;
      const request = requests.subarray(start, cursor.skipArguments());
      copyRequest(this.router, database, routed, request, commands, collectAt(index));
      index += commands;
    }
  }

  /** Runs a command such as FLUSHALL on every master, after all earlier writes. Await it before later writes. */
  async sendToAll(database: number, parts: readonly Part[]): Promise<void> {
    const request = encodeRequest(parts);
    const cursor = new CommandCursor(request);
    const isFunction = cursor.nextCommand() && cursor.is("FUNCTION");
    // FLUSHALL would remove the marker, and SWAPDB would move it.
    const marker = isFunction ? undefined : this.#marker;
    if (marker !== undefined) this.setMarker(undefined);
    await this.confirm();
    // The remembered libraries may be outdated now.
    if (isFunction) this.#libraries.clear();
    for (const link of this.router.masters.links)
      sendChecked(link, isFunction ? ANY_DATABASE : database, request);
    if (marker !== undefined) this.setMarker(marker);
    await this.flushed();
  }

  /** Writes the marker key, or removes it. */
  setMarker(text: string | undefined): void {
    this.#marker = text;
    if (text === undefined) this.delete(0, MARKER_KEY);
    else this.send(0, this.slotOf(0, MARKER_KEY), encodeRequest(["SET", MARKER_KEY, text]), 1);
  }

  /** Returns the value of the marker key after all earlier writes. */
  async readMarker(): Promise<Marker | undefined> {
    let text = "";
    this.send(
      0,
      this.slotOf(0, MARKER_KEY),
      encodeRequest(["GET", MARKER_KEY]),
      1,
      ([reply]) => (text = String(reply)),
    );
    await this.flushed();
    return parseMarker(text);
  }

  ready(): Promise<void> {
    this.#pastMs = this.clock.earliestMs;
    return this.router.ready();
  }

  /** Resolves when the target has acknowledged all writes so far. */
  flushed(): Promise<void> {
    return this.router.flushed();
  }

  /** Like `flushed`, and also rejects if the target has had a failover, which may have lost acknowledged writes. */
  async confirm(): Promise<void> {
    await this.flushed();
    await this.router.masters.confirm().catch((error: unknown) => this.router.fail(error));
    await this.flushed();
  }

  /** Returns an upper bound of the number of written keys that have expired by now. */
  mayHaveExpired(): number {
    return this.tally.mayHaveExpired(this.clock.latestMs);
  }

  /** Closes the connections. Writes that were not flushed may be lost. */
  close(): void {
    this.router.close();
  }

  #load(link: TargetLink, code: Uint8Array): void {
    const request = encodeRequest(["FUNCTION", "LOAD", ...(this.keepsLibraries ? [] : ["REPLACE"]), code]);
    const onConflict = (): void => this.omissions.add("existingLibraries", byteText(code));
    sendChecked(link, ANY_DATABASE, request, this.keepsLibraries ? onConflict : undefined);
  }

  /** Returns the slot of a key in a database of the target. All keys of a single server count as slot 0. */
  slotOf(database: number, key: Uint8Array): number {
    return this.isCluster ? keySlot(this.layout, database, key) : 0;
  }

  /** Returns true, and counts the key, if it has expired on the target's clock. */
  countIfExpired({ expireAtMs }: SourceKey): boolean {
    if (expireAtMs === undefined || expireAtMs >= this.#pastMs) return false;
    this.tally.expired++;
    return true;
  }

  /** By default, an expired key still replaces an older key of its name. */
  #dropIfExpired(source: SourceKey): boolean {
    if (!this.countIfExpired(source)) return false;
    if (this.deletesExpired) this.delete(source.database, source.key);
    return true;
  }
}

/** @param onConflict handles the error for a name that is taken */
function sendChecked(link: TargetLink, database: number, request: Uint8Array, onConflict?: () => void): void {
  link.send(database, request, 1, ([reply]) => {
    if (onConflict && reply instanceof ReplyError && reply.message.endsWith(" already exists"))
      return onConflict();
    // A master that has given away its last slot has become a replica. `confirm` detects a failover.
    if (reply instanceof ReplyError && !reply.message.startsWith("READONLY "))
      throw refusalError(link.address, request, reply.message);
  });
}
