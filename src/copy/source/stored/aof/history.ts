// Scans an AOF for the places at which a replay can stop. Each place lies between two transactions or scripts.
import { Buffer } from "node:buffer";
import { DATABASE_COUNT } from "../../../../../assembly/abi.ts";
import { byteText } from "../../../../base/byte-text.ts";
import { RESET } from "../../../../bucket/layout.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { crc32a } from "../../../../io/hash.ts";
import { AofError, AofScanner } from "../../../../log/aof-scanner.ts";
import { endsWithCommand } from "../../../../log/aof-tail.ts";
import { parseControlRecord } from "../../../../migration/control-records.ts";
import { parseSplitRecord } from "../../../../migration/split-records.ts";
import { hasRdbSignature } from "../../../../rdb/header.ts";
import { nameSink } from "../../../sinks.ts";
import { RdbKeys } from "../../rdb-keys.ts";
import type { ValueDecoder } from "../../values.ts";
import type { AofFile, OpenAof } from "./open-aof.ts";

/** A base with another name was a single-file AOF, which includes a history. */
const BASE_NAME = /\.base\.(rdb|aof)$/;
const EVERY_DATABASE = Array.from({ length: DATABASE_COUNT }, (_, database) => database);
/** These commands can write to another database than the selected one. Redis 6 can log whole scripts. */
const CROSS_DATABASE_COMMAND = /^(MOVE|COPY|SWAPDB|EVAL|EVALSHA)$/;
const RESET_ANNOTATION = byteText(RESET).slice(1, -1);

export interface AofPosition {
  readonly file: AofFile;
  readonly offset: number;
  /** The number of logged writes before this position. */
  readonly writes: number;
}

/** The position before a flush, or before the transaction that contains one or more. */
export interface Flush extends AofPosition {
  /** Undefined without timestamps. */
  readonly second: number | undefined;
  /** In ascending order. */
  readonly databases: readonly number[];
  /** True if the databases had received no write since their previous flush. */
  readonly isRepeat: boolean;
  /** True if the scan has seen an earlier write to one of the databases. */
  readonly followsWrite: boolean;
}

/** All times are Unix seconds. */
export class AofHistory {
  /** After the last complete command or transaction. */
  end: AofPosition;
  /** True if an incomplete command or transaction follows `end`. */
  isTorn = false;
  /** Oldest first. */
  readonly flushes: Flush[] = [];
  /** By index in `flushes`: the time of the next write to a flushed database, if any. Undefined without timestamps. */
  readonly refills = new Map<number, number | undefined>();
  readonly swaps: { readonly writes: number; readonly databases: readonly number[] }[] = [];
  /** The position of the first timestamp after `untilSecond`. */
  afterUntil: AofPosition | undefined;
  /** True if the scan has ended at damage after `afterUntil`. */
  hasLaterDamage = false;
  /** The number of writes before the last import of a slot or of a migrating key. */
  lastImportWrites = 0;
  /** True if the AOF has a control record of a slot migration. */
  hasMigration = false;
  /** The first slot of each atomic import after `untilSecond`. */
  readonly laterImports = new Set<number>();
  /** The first slot of each atomic export that had not ended by `untilSecond`. */
  readonly exports = new Set<number>();
  /** The source's ID, for the slot of each key-by-key import that had not ended by `untilSecond`. */
  readonly laterKeyImports = new Map<number, string>();
  /** The IDs under which this shard has been the source of key-by-key migrations. */
  readonly keyExporters = new Set<string>();
  /** True if MIGRATE has sent a key here after `untilSecond`. */
  hasLaterMigratedKey = false;
  /** When the base file's snapshot was taken. */
  baseSecond: number | undefined;
  isBaseEmpty = true;
  /** The earliest time whose data is known. Undefined if the AOF has writes, but no timestamps. */
  firstSecond: number | undefined;
  lastSecond: number | undefined;
  #writes = 0;
  /** Undefined for a staging database, whose flush removes no key that a client sees. */
  #database: number | undefined = 0;
  /** The databases without a write since their last flush, with the index of that flush. */
  readonly #emptied = new Map<number, number>();
  readonly #written = new Set<number>();
  /** The flush in the current transaction. */
  #pendingFlush: Flush | undefined;

  constructor(
    readonly aof: OpenAof,
    private readonly untilSecond = Infinity,
  ) {
    this.end = { file: aof.files[0]!, offset: 0, writes: 0 };
  }

  /** Rejects with an OperatorError or a DiskError. */
  async scan(decoder: ValueDecoder, onRead: (bytes: number) => void): Promise<void> {
    const isLog = this.aof.logOffset !== undefined; // reading an empty log reveals that its entries are missing
    for (const file of this.aof.files.filter(({ isBase, sizeBytes }) => isBase || sizeBytes > 0 || isLog)) {
      // Only the last file can be incomplete after a crash.
      if (this.isTorn) throw damaged(this.end.file, this.end.offset, "the file is truncated");
      try {
        await this.#scanFile(file, decoder, onRead);
      } catch (error) {
        if (!(error instanceof AofError)) throw error;
        const cut = this.afterUntil;
        // A wrong checksum also concerns the commands before it.
        if (cut === undefined || (cut.file === file && error.offset < cut.offset))
          throw damaged(file, error.offset, error.message);
        this.hasLaterDamage = true;
        return; // the replay ends before the damage
      }
    }
  }

  async #scanFile(file: AofFile, decoder: ValueDecoder, onRead: (bytes: number) => void): Promise<void> {
    let rdb: RdbKeys | undefined;
    let scanner: AofScanner | undefined;
    let readBytes = 0;
    const scan = (bytes: Uint8Array): void =>
      (scanner ??= this.#createScanner(file, readBytes - bytes.length)).feed(bytes);
    this.#database = 0;
    for await (const chunk of file.chunks()) {
      if (readBytes === 0 && hasRdbSignature(chunk)) {
        rdb = new RdbKeys(
          decoder,
          nameSink(() => (this.isBaseEmpty = false)),
          file.path,
          file.sizeBytes,
        );
        rdb.onRest = scan;
      }
      readBytes += chunk.length;
      onRead(chunk.length);
      if (rdb === undefined || scanner !== undefined) scan(chunk);
      else rdb.feed(chunk);
    }
    rdb?.finish();
    this.end = { file, offset: scanner?.completeOffset ?? readBytes, writes: this.end.writes };
    this.isTorn = this.end.offset < readBytes;
    const argumentAt = scanner?.unfinishedArgumentAt;
    if (argumentAt !== undefined && endsWithCommand(crc32a, await readFrom(file, argumentAt)))
      throw new AofError("a length exceeds the file, although complete commands follow", argumentAt);
    if (!file.isBase || !BASE_NAME.test(file.path)) return;
    if (this.isTorn) throw damaged(file, this.end.offset, "the file is truncated");
    // Commands in a base file are a snapshot, not a history.
    this.firstSecond = this.baseSecond = rdb?.createdAtSecond ?? this.lastSecond ?? file.changedAtSecond;
    this.lastSecond = undefined;
    this.isBaseEmpty &&= this.#writes === 0;
    this.end = { ...this.end, writes: (this.#writes = 0) };
  }

  #createScanner(file: AofFile, from: number): AofScanner {
    const scanner = new AofScanner(crc32a, () => {}, from);
    this.end = { file, offset: from, writes: this.#writes };
    scanner.onRecord = (name, argument, nextArgument) => {
      if (name === "#") this.#onAnnotation(argument);
      else this.#onCommand(name.toUpperCase(), argument, nextArgument);
      if (scanner.isInTransaction) return;
      if (this.#pendingFlush !== undefined) this.flushes.push(this.#pendingFlush);
      this.#pendingFlush = undefined;
      this.end = { file, offset: scanner.completeOffset, writes: this.#writes };
    };
    return scanner;
  }

  #onAnnotation(text: string): void {
    if (text === RESET_ANNOTATION) for (const database of EVERY_DATABASE) this.#onWrite(database);
    const second = Number(/^TS:(\d{1,11})\r?$/.exec(text)?.[1]);
    if (Number.isNaN(second)) return;
    this.lastSecond = second;
    this.firstSecond ??= second;
    if (second > this.untilSecond) this.afterUntil ??= this.end;
  }

  #onCommand(name: string, argument: string, nextArgument: string): void {
    if (name === "SELECT") this.#database = Number(argument);
    // The scanner may have cut the list of slots, so only the first slot is reliable.
    if (name === "ECHO") this.#onControlRecord(argument.replace(/( \d{1,5})[- ].*/, "$1"));
    this.hasLaterMigratedKey ||= name === "RESTORE-ASKING" && this.afterUntil !== undefined;
    this.hasMigration ||= name === "ECHO" && /^slotmesh:(arrived|leaving|left|stale) /.test(argument);
    if (name === "RESTORE-ASKING" || (name === "ECHO" && argument.startsWith("slotmesh:arrived "))) {
      this.lastImportWrites = this.#writes;
      for (const database of EVERY_DATABASE) this.#onWrite(database);
    }
    // ECHO carries the control records, such as the tombstones of the indexes that a flush drops.
    if (name === "SELECT" || name === "MULTI" || name === "EXEC" || name === "ECHO") return;
    this.#writes++;
    if (this.lastSecond === undefined) this.firstSecond = undefined;
    if (name === "SWAPDB")
      this.swaps.push({ writes: this.#writes, databases: [argument, nextArgument].map(Number) });
    if (name === "FLUSHALL") this.#onFlush(EVERY_DATABASE);
    else if (this.#database === undefined) return;
    else if (name === "FLUSHDB") this.#onFlush([this.#database]);
    else if (CROSS_DATABASE_COMMAND.test(name))
      for (const database of EVERY_DATABASE) this.#onWrite(database);
    else this.#onWrite(this.#database);
  }

  #onControlRecord(text: string): void {
    const isLater = this.afterUntil !== undefined;
    const record = parseControlRecord(text);
    if (record?.type === "database") this.#database = undefined;
    if (record?.type === "leaving") this.exports.add(record.slots[0]!);
    if (record?.type === "staying" && !isLater) this.exports.delete(record.slots[0]!);
    if (record?.type === "arrived" && isLater) this.laterImports.add(record.slots[0]!);
    const split = parseSplitRecord(text);
    if (split === undefined) return;
    const [[side, sourceId], slot] = [split.mark.split(" "), split.slots[0]!];
    if (side !== "importing" && !isLater) this.laterKeyImports.delete(slot);
    if (sourceId === undefined || side === "imported") return;
    if (side === "migrating") this.keyExporters.add(sourceId);
    else if (!this.laterKeyImports.has(slot)) this.laterKeyImports.set(slot, sourceId);
  }

  #onWrite(database: number): void {
    this.#written.add(database);
    const flush = this.#emptied.get(database);
    if (flush === undefined) return;
    this.#emptied.delete(database);
    if (!this.refills.has(flush)) this.refills.set(flush, this.lastSecond);
  }

  #onFlush(flushed: readonly number[]): void {
    const { databases = [], isRepeat = true, followsWrite = false } = this.#pendingFlush ?? {};
    this.#pendingFlush = {
      ...this.end,
      second: this.lastSecond,
      databases: [...new Set([...databases, ...flushed])].toSorted((a, b) => a - b),
      isRepeat: isRepeat && flushed.every((database) => this.#emptied.has(database)),
      followsWrite: followsWrite || flushed.some((database) => this.#written.has(database)),
    };
    // The next write refills the flush that has removed the keys, not its repeat.
    if (this.#pendingFlush.isRepeat) return;
    for (const database of flushed) this.#emptied.set(database, this.flushes.length);
  }
}

async function readFrom(file: AofFile, offset: number): Promise<Uint8Array> {
  const pieces: Uint8Array[] = [];
  let at = 0;
  for await (const chunk of file.chunks()) {
    if (at + chunk.length > offset) pieces.push(chunk.subarray(Math.max(0, offset - at)));
    at += chunk.length;
  }
  return Buffer.concat(pieces);
}

const damaged = ({ path }: AofFile, offset: number, reason: string): OperatorError =>
  new OperatorError(
    `${path} is damaged at byte ${offset}: ${reason}. Use the AOF of a replica, or a backup.`,
  );
