// Reads given keys of a live deployment: each value with its absolute expiry. The reader asks for the sizes first.
// It then reads small values in pipelines of a bounded total size, and large values in pieces. A small value is read
// with DUMP, or with ordinary commands (plain/) if the server refuses DUMP or returns an unknown format.
import { addressText } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import { parseRedirect } from "../../client/redirect.ts";
import type { Target } from "../../client/resp-client.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { keyText } from "../../rdb/errors.ts";
import type { ReplyError } from "../../resp/errors.ts";
import type { Deployment } from "../deployment.ts";
import type { KeySink, PiecesType, SourceKey } from "../model.ts";
import { NO_VALUES, overrideSink } from "../sinks.ts";
import { type Steps, stepsOf, type ValueQueries } from "./live/elements.ts";
import { KeyRoutes } from "./live/key-routes.ts";
import { type Dialect, expireAtOf, isSameExpiry, KeyServer, NO_KEY } from "./live/key-server.ts";
import { isSplittable, LargeValue } from "./live/large-value.ts";
import type { Request } from "../../client/command-link.ts";
import { bulkOf, isError, isRefusal } from "../../client/replies.ts";
import { PlainReader } from "./plain/reader.ts";
import { streamSteps } from "./plain/streams.ts";
import { omitsRules, reportOmittedRules } from "./series-rules.ts";
import { isDecodingError, isUnknownFormat, type ValueDecoder } from "./values.ts";

const LARGE_VALUE_BYTES = 4_194_304;
/** The estimated size of the values that one pipeline requests. */
const BATCH_BYTES = 2_097_152;
/** Up to this size, a value that changed between its pieces is read again with one command. */
const MAX_DUMP_BYTES = 33_554_432;
const MAX_PIECEWISE_READS = 3;
const MAX_ATTEMPTS = 30;
const RETRY_MS = 10;
const MAX_EMPTIED_READS = 5;

const EMPTIED_HASH =
  "The fields of a hash are deleted faster than ordinary commands can read them, so the hash counts as missing. Stop its writers, or allow DUMP.";

export interface ReaderOptions {
  /** A value with a larger estimated size is read in pieces. Default: 4 MiB. */
  readonly largeValueBytes?: number | undefined;
  /** True if the caller learns of every write and then reads the key again. A torn value is then no error. */
  readonly toleratesChanges?: boolean;
}

/** The state of one key during `read`. */
interface Item {
  readonly key: Uint8Array;
  target: Target;
  isAsking: boolean;
  state: "new" | "wanted" | "done" | "missing";
  sizeBytes: number;
  /** False once the server has refused DUMP, or has returned the value in an unknown format. */
  usesDump: boolean;
  /** The type of each value that the sink has received in pieces. */
  piecewiseReads: readonly PiecesType[];
  emptiedReads?: number;
}

export class KeyReader {
  /** An upper bound of the values that sinks received and that a later value has replaced or deleted. */
  supersededValues = 0;
  readonly #routes: KeyRoutes;
  readonly #dialect: Dialect = { hasMemoryUsage: true, hasExpireTime: true, hasDump: true };
  readonly #plain: PlainReader;

  /** Connects on demand. */
  constructor(
    private readonly deployment: Deployment,
    private readonly decoder: ValueDecoder,
    private readonly options: ReaderOptions = {},
  ) {
    this.#routes = new KeyRoutes(deployment);
    this.#plain = new PlainReader(decoder);
  }

  /** False once a server has refused PEXPIRETIME. Expiries are then derived from PTTL, and are slightly late. */
  get hasExactExpiries(): boolean {
    return this.#dialect.hasExpireTime;
  }

  /**
   * Passes the keys to the sink in any order, and returns the keys that do not exist. Follows MOVED and ASK.
   * Rejects with an OperatorError. Pass about a thousand keys at a time; calls may overlap.
   *
   * Only a large value that is written during the call can repeat anything:
   * - Its pieces can repeat an element of a hash, set or sorted set.
   * - The sink can receive the key again, without a second `wants`. The later value replaces the earlier one. If
   *   the key was deleted, the last value has no pieces.
   */
  async read(database: number, keys: readonly Uint8Array[], sink: KeySink): Promise<Uint8Array[]> {
    const items = keys.map((key): Item => {
      const target = this.#routes.ownerOf(database, key);
      return { key, target, isAsking: false, state: "new", sizeBytes: 0, usesDump: true, piecewiseReads: [] };
    });
    for (let open = items, attempt = 0; open.length > 0; open = open.filter(isOpen), attempt++) {
      if (attempt === MAX_ATTEMPTS)
        throw new OperatorError(
          `key ${keyText(open[0]!.key)} keeps moving or changing. Run the command again.`,
        );
      if (attempt > 1) await pause(attempt * RETRY_MS);
      await Promise.all(groupsOf(open).map((group) => this.#readGroup(database, group, sink)));
    }
    const missing = items.filter(({ state }) => state === "missing");
    for (const { key, piecewiseReads } of missing)
      if (piecewiseReads[0]) sink.pieces({ database, key, expireAtMs: undefined }, piecewiseReads[0]).end();
    return missing.map(({ key }) => key);
  }

  /** Returns the keys that do not exist, without reading any value. */
  missing(database: number, keys: readonly Uint8Array[]): Promise<Uint8Array[]> {
    return this.read(database, keys, NO_VALUES);
  }

  close(): void {
    this.#routes.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Leaves the items open that need another attempt. */
  async #readGroup(database: number, group: readonly Item[], sink: KeySink): Promise<void> {
    const { target, isAsking } = group[0]!;
    const { shards } = this.deployment;
    const { clock } = shards.find(({ address }) => address === addressText(target)) ?? shards[0] ?? {};
    const server = new KeyServer(this.#routes.linkTo(target), database, isAsking, this.#dialect, clock?.ms);
    const wanted = await this.#select(server, group, sink);
    const sizes = await server.sizes(wanted.map(({ key }) => key));
    let [batch, batchBytes]: [Item[], number] = [[], 0];
    for (const [i, item] of wanted.entries()) {
      item.sizeBytes = sizes[i]!;
      item.usesDump &&= this.#dialect.hasDump;
      if (this.#isLarge(item) && (await this.#readInPieces(server, item, sink))) continue;
      batch.push(item);
      batchBytes += item.sizeBytes;
      if (batchBytes < BATCH_BYTES) continue;
      await this.#readBatch(server, batch, sink);
      [batch, batchBytes] = [[], 0];
    }
    await this.#readBatch(server, batch, sink);
  }

  /** Returns the items that exist on the server and that the sink wants. */
  async #select(server: KeyServer, group: readonly Item[], sink: KeySink): Promise<Item[]> {
    const { command, replies } = await server.expiries(group.map(({ key }) => key));
    return group.filter((item, i) => {
      const reply = replies[i];
      if (isError(reply)) {
        this.#redirect(server, item, command, reply);
        return false;
      }
      if (reply === NO_KEY) item.state = "missing";
      else if (item.state === "new") {
        const expireAtMs = expireAtOf(command, Number(reply), server.clockOffsetMs);
        item.state = sink.wants({ database: server.database, key: item.key, expireAtMs }) ? "wanted" : "done";
      }
      return item.state === "wanted";
    });
  }

  async #readBatch(server: KeyServer, batch: readonly Item[], sink: KeySink): Promise<void> {
    const [dumped, plain] = [batch.filter((item) => item.usesDump), batch.filter((item) => !item.usesDump)];
    if (dumped.length > 0) await this.#dump(server, dumped, sink);
    if (plain.length > 0) await this.#readPlain(server, plain, sink);
  }

  async #readPlain(server: KeyServer, batch: readonly Item[], sink: KeySink): Promise<void> {
    await sink.ready();
    const keys = batch.map(({ key }) => key);
    const results = await this.#plain.read(server, keys, sink);
    this.#routes.requireOpen();
    for (const [i, item] of batch.entries()) {
      const result = results[i]!;
      if (result.kind === "error") this.#redirect(server, item, result.command, result.error);
      else if (result.kind === "missing") item.state = "missing";
      else if (result.kind === "value") {
        result.deliver();
        item.state = "done";
      } else if (result.kind === "emptied") {
        item.emptiedReads = (item.emptiedReads ?? 0) + 1;
        if (item.emptiedReads < MAX_EMPTIED_READS) continue;
        item.state = "missing";
        if (!this.options.toleratesChanges) sink.gap?.(EMPTIED_HASH);
      }
    }
  }

  /** Reads the expiry before and after each value, because a read-only user may not run MULTI. */
  async #dump(server: KeyServer, batch: readonly Item[], sink: KeySink): Promise<void> {
    await sink.ready();
    const command = server.expiryCommand;
    const startedAtMs = monotonicMs();
    const requests: Request[] = [];
    for (const { key } of batch) requests.push([command, key], ["DUMP", key], [command, key]);
    const replies = await server.pipeline(requests);
    const elapsedMs = monotonicMs() - startedAtMs;
    const series = batch.filter((_, i) => omitsRules(replies[3 * i + 1], this.deployment.shards[0]!));
    const infos = series.length === 0 ? [] : await server.pipeline(series.map(({ key }) => ["TS.INFO", key]));
    this.#routes.requireOpen();
    for (const [i, { key }] of series.entries()) reportOmittedRules(key, infos[i]!, sink);
    const decode = decodeInto(this.decoder, sink);
    for (const [i, item] of batch.entries()) {
      const [before, payload, after] = [replies[3 * i], replies[3 * i + 1], replies[3 * i + 2]];
      const error = [payload, before, after].find(isError);
      if (isRefusal(payload) && !isError(before)) this.#dialect.hasDump = false;
      else if (error !== undefined) this.#redirect(server, item, error === payload ? "DUMP" : command, error);
      else if (payload === null) item.state = "missing";
      else if (after !== NO_KEY && isSameExpiry(command, Number(before), Number(after), elapsedMs)) {
        const expireAtMs = expireAtOf(command, Number(after), server.clockOffsetMs);
        if (decode({ database: server.database, key: item.key, expireAtMs }, bulkOf(payload)))
          item.state = "done";
        else item.usesDump = false;
      }
    }
  }

  #isLarge({ sizeBytes, piecewiseReads }: Item): boolean {
    const limitBytes = this.options.largeValueBytes ?? LARGE_VALUE_BYTES;
    return sizeBytes > (piecewiseReads.length > 0 ? MAX_DUMP_BYTES : limitBytes);
  }

  /** Returns false if the value's type cannot be split. */
  async #readInPieces(server: KeyServer, item: Item, sink: KeySink): Promise<boolean> {
    const [type] = await server.pipeline([["TYPE", item.key]]);
    if (!isSplittable(type) && (type !== "stream" || item.usesDump)) return false;
    const { database, isAsking, clockOffsetMs } = server;
    const steps = (value: ValueQueries): Steps =>
      type === "stream" ? streamSteps(value, this.decoder, sink, clockOffsetMs) : stepsOf(type, value);
    if (type === "set" || type === "zset" || type === "hash") await this.#plain.warnOfExpiries(server, sink);
    const outcome = await this.#routes.withOwnLink(item.target, (link) =>
      new LargeValue(
        new KeyServer(link, database, isAsking, this.#dialect, clockOffsetMs),
        item.key,
        type,
      ).read(sink, steps),
    );
    // One for this value, and one for the empty value that the sink receives if the key turns out to be deleted.
    if (outcome !== "intact") this.supersededValues += 2;
    item.piecewiseReads = [...item.piecewiseReads, type];
    // HSCAN and XRANGE return every element that exists throughout. Indexes and offsets have no such guarantee.
    // A stream is not read again whole: XINFO STREAM FULL blocks the server, and its reply is many times the stream's size.
    const isScanned = type !== "list" && type !== "string";
    const isUsable = outcome === "changed" && isScanned && (type === "stream" || this.#isLarge(item));
    const isLastRead = item.piecewiseReads.length >= MAX_PIECEWISE_READS;
    if (
      outcome === "intact" ||
      isUsable ||
      (this.options.toleratesChanges && (outcome === "changed" || isLastRead))
    )
      item.state = "done";
    else if (isLastRead)
      throw new OperatorError(
        `key ${keyText(item.key)} is too large for one reply, and keeps changing while it is read in pieces. Stop its writers, then run the command again.`,
      );
    return true;
  }

  /** Points the item to the server that a MOVED or ASK error names. Throws for any other error. */
  #redirect({ link, database }: KeyServer, item: Item, command: string, { message }: ReplyError): void {
    const redirect = parseRedirect(message);
    if (redirect === undefined) {
      const hint = message.startsWith("NOPERM")
        ? `. The user needs ${command}, and read access to the key (%R~*).`
        : "";
      throw new OperatorError(
        `${link.address} rejected ${command} of key ${keyText(item.key)}: ${message}${hint}`,
      );
    }
    item.target = this.#routes.follow(link.target, database, item.key, redirect);
    item.isAsking = redirect.kind === "ASK";
  }
}

/** Returns a function that passes a DUMP payload to the sink, or returns false if its format is unknown. */
function decodeInto(decoder: ValueDecoder, sink: KeySink): (key: SourceKey, payload: Uint8Array) => boolean {
  let isKnown: boolean;
  const checked = overrideSink(sink, {
    unsupported(key, description, server) {
      isKnown = !isUnknownFormat(description);
      if (isKnown) sink.unsupported(key, description, server);
    },
  });
  return (key, payload) => {
    isKnown = true;
    try {
      decoder.dump(key, payload, checked);
    } catch (error) {
      if (!isDecodingError(error)) throw error;
      return false;
    }
    return isKnown;
  };
}

const isOpen = ({ state }: Item): boolean => state === "new" || state === "wanted";

/** Groups the items that can share a pipeline. */
function groupsOf(items: readonly Item[]): Item[][] {
  const groups: Item[][] = [];
  for (const item of items) {
    const group = groups.find(
      ([first]) => first!.target === item.target && first!.isAsking === item.isAsking,
    );
    if (group === undefined) groups.push([item]);
    else group.push(item);
  }
  return groups;
}
