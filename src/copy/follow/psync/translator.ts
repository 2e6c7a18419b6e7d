// Translates the commands of one shard's replication stream into changes. It performs no I/O.
import { OperatorError } from "../../../client/errors.ts";
import { policyOf } from "../../../commands/row.ts";
import { commandTable } from "../../../commands/families.ts";
import { findKeysBySpecs } from "../../../commands/getkeys.ts";
import { KeyPositions } from "../../../commands/key-finders.ts";
import { type Row, UNKNOWN } from "../../../commands/table.ts";
import type { Args } from "../../../engine/args.ts";
import { parseControlRecord } from "../../../migration/control-records.ts";
import { parsePeerRecord } from "../../../migration/peer-records.ts";
import { stageOf } from "../../../engine/keyspace/staging.ts";
import { keyText } from "../../../rdb/errors.ts";
import { encodeRequest, type Part } from "../../../resp/encode.ts";
import { ExpiryShift } from "../../clocks.ts";
import { type CopiedShard, ownershipOf } from "../../deployment.ts";
import type { Selection } from "../../selection.ts";
import { migrationError } from "../../source/source-master.ts";
import type { TargetWriter } from "../../target/writer.ts";
import type { Change, KeyName, Replay, Unit } from "./changes.ts";
import { expiriesOf } from "./expiry-times.ts";
import { omitsGroupCounters } from "./group-counters.ts";
import { type ProducerSupport, splitIdempotentAdd } from "./idempotent-adds.ts";
import { hasTrimPolicy } from "./stream-options.ts";
import type { StreamCommand } from "./stream-parser.ts";
import { isRediSearchCommand } from "../../../rdb/indexes/redisearch-commands.ts";
import { databaseOfChange, parseIndexChange } from "../../../rdb/indexes/stored-index.ts";

const SHOWN_WORDS = 4;

/** The first words of a command, for an error message. */
export const commandText = (args: Args, words = SHOWN_WORDS): string =>
  viewsOf(args, 0, Math.min(args.count, words)).map(keyText).join(" ");

export const viewsOf = (args: Args, from = 0, to = args.count): Uint8Array[] =>
  Array.from({ length: to - from }, (_, i) => args.view(from + i));

/** Every method throws an OperatorError if the import cannot continue. */
export class Translator {
  readonly #found = new KeyPositions();
  readonly #owns: (database: number, key: Uint8Array) => boolean;
  /** Undefined for a staging database, whose keys belong to another shard. */
  #database: number | undefined = 0;
  /** True if the counters of a stream may be stale, so that RENAME or COPY would spread them. */
  #hasClaims = false;
  #transaction: { readonly changes: Change[]; readonly database: number | undefined } | undefined;

  constructor(
    private readonly shard: CopiedShard,
    private readonly selection: Selection,
    private readonly target: Pick<TargetWriter, "slotOf">,
    private readonly producers: ProducerSupport,
    private readonly shift = ExpiryShift.NONE,
  ) {
    this.#owns = ownershipOf(shard);
  }

  /** Returns undefined inside a transaction. */
  translate(command: StreamCommand): Unit | undefined {
    const { args, endOffset } = command;
    if (args.is(0, "MULTI")) {
      this.#transaction = { changes: [], database: this.#database };
      return undefined;
    }
    if (args.is(0, "EXEC")) {
      const changes = this.#transaction?.changes ?? [];
      this.#transaction = undefined;
      return { changes, endOffset };
    }
    const changes = this.#changesOf(command);
    if (this.#transaction === undefined) return { changes, endOffset };
    for (const change of changes) this.#transaction.changes.push(change);
    return undefined;
  }

  /** Forgets an incomplete transaction, which the master sends again after a partial resync. */
  rewind(): void {
    if (this.#transaction !== undefined) this.#database = this.#transaction.database;
    this.#transaction = undefined;
  }

  /** Returns the selected ones of the keys that a command has written. */
  selectWritten(database: number, keys: readonly Uint8Array[]): KeyName[] {
    const foreign = keys.find((key) => !this.#owns(database, key));
    if (foreign !== undefined)
      throw migrationError(`${this.shard.address} wrote key ${keyText(foreign)} of another master's slot`);
    return keys.filter((key) => this.selection.includes(database, key)).map((key) => ({ database, key }));
  }

  #changesOf({ args, encoded }: StreamCommand): readonly Change[] {
    const id = commandTable.resolveArgs(args);
    const row =
      id === UNKNOWN || !commandTable.acceptsCount(id, args.count) ? undefined : commandTable.rows[id]!;
    if ((row === undefined || row.group === "search") && isRediSearchCommand(args.latin1(0))) {
      // valkey-search sends the commands of its clients, and has indexes in other databases too.
      if (!this.selection.includesIndexesOf(0) || (row !== undefined && this.#database !== 0)) return [];
      return [{ type: "rediSearch", command: indexesFrom(args, 0).map((at) => args.latin1(at)) }];
    }
    if (row !== undefined && (commandTable.hasKeys[id] === 0 || row.group === "pubsub"))
      return this.#keyless(row, args);
    const database = this.#database;
    if (database === undefined) return [];
    if (row?.command.runs !== undefined)
      throw new OperatorError(
        "the source replicates scripts instead of their effects: set lua-replicate-commands to yes there",
      );
    if (row === undefined || !findKeysBySpecs(commandTable, id, args, this.#found))
      return this.#isSkipped(database) ? [] : [{ type: "unknown", database, args }];
    if (row.fullName === "ts.madd") return this.#splitSamples(args, database);
    const adds = row.fullName === "xadd" ? splitIdempotentAdd(args, this.producers) : undefined;
    if (adds !== undefined)
      return adds.flatMap((request) => this.#keyed(row, args, request, database, "idempotent"));
    // A propagated MSETNX has succeeded, so its keys no longer depend on each other.
    const isSplittable = policyOf(row.command, "request") === "multi_shard" || row.fullName === "msetnx";
    return isSplittable ? this.#split(args, database) : this.#keyed(row, args, encoded, database);
  }

  #keyed(
    row: Row,
    args: Args,
    request: Uint8Array,
    database: number,
    knownEffect?: Replay["effect"],
  ): Change[] {
    const { keys, inputs, outputs } = this.#keysOf(row, args);
    const otherDatabase = otherDatabaseOf(row, args);
    if (otherDatabase !== undefined) {
      // The name that COPY writes in a pinned database may belong to another master in database 0.
      const owned = outputs.filter((key) => this.#owns(database, key));
      return recopy([...this.selectWritten(database, owned), ...this.selectWritten(otherDatabase, outputs)]);
    }
    const written = this.selectWritten(database, outputs);
    const expiries = expiriesOf(row, args);
    const slot = this.#slotOf(database, keys[0]!);
    const effect = knownEffect ?? this.#effectOf(row, keys.length);
    const canReplay =
      expiries !== undefined &&
      !this.#needsShift(database, keys[0]!, expiries) &&
      isRepeatable(row, args, this.shard) &&
      !(effect === "transfer" && this.#hasClaims) &&
      // RENAME and COPY keep an expiry time, which is wrong for a key whose masters have other clocks.
      keys.every((key) => this.shift.of(database, key) === this.shift.of(database, keys[0]!)) &&
      keys.every((key) => this.#slotOf(database, key) === slot && this.selection.includes(database, key));
    if (!canReplay) return recopy(written);
    return [{ type: "replay", database, slot, request, inputs, outputs, expiries, effect }];
  }

  #effectOf({ fullName, group }: Row, keyCount: number): Replay["effect"] {
    if (fullName === "hdel") return "removal";
    if (group === "generic" && keyCount > 1) return "transfer";
    if (fullName !== "xclaim" || !omitsGroupCounters(this.shard)) return "other";
    this.#hasClaims = true;
    return "claim";
  }

  #keysOf(row: Row, args: Args): Record<"keys" | "inputs" | "outputs", Uint8Array[]> {
    const found = this.#found;
    const keys = Array.from({ length: found.count }, (_, n) => args.view(found.position(n)));
    // A merge compresses its sources, which affects their later estimates.
    const outputs = keys.filter((_, n) => row.fullName === "tdigest.merge" || !found.flags(n).includes("RO"));
    // The key flags ignore the condition of SETNX, and the options of SET that read the key, such as XX and KEEPTTL.
    const reads = (n: number): boolean =>
      row.fullName === "set"
        ? args.count !== (args.is(3, "PXAT") ? 5 : 3)
        : row.fullName === "setnx" || !found.flags(n).includes("OW");
    return { keys, inputs: keys.filter((_, n) => reads(n)), outputs: outputs.length > 0 ? outputs : keys };
  }

  /** Turns DEL, UNLINK and the forms of MSET into one command per key. A propagated condition was met. */
  #split(args: Args, database: number): Change[] {
    const found = this.#found;
    const isDeletion = found.flags(0).includes("RM");
    const positions = Array.from({ length: found.count }, (_, n) => found.position(n));
    const options = isDeletion
      ? []
      : indexesFrom(args, positions.at(-1)! + 2).filter((at) => !isCondition(args, at));
    const hasExpiry = options.length === 2 && args.is(options[0]!, "PXAT");
    const expiries = hasExpiry ? [Number(args.latin1(options[1]!))] : [];
    return positions.flatMap((at): Change[] => {
      const key = args.view(at);
      // A master deletes the leftover keys of slots that it has lost.
      if (isDeletion && !this.#owns(database, key)) return [];
      const written = this.selectWritten(database, [key]);
      if (
        written.length === 0 ||
        (options.length > 0 && !hasExpiry) ||
        this.#needsShift(database, key, expiries)
      )
        return recopy(written);
      const parts: Part[] = isDeletion
        ? [args.view(0), key]
        : ["SET", key, args.view(at + 1), ...options.map((each) => args.view(each))];
      const [request, slot] = [encodeRequest(parts), this.#slotOf(database, key)];
      const effect = isDeletion ? "removal" : "other";
      return [{ type: "replay", database, slot, request, inputs: [], outputs: [key], expiries, effect }];
    });
  }

  /** Turns TS.MADD into one command per sample, so that a request for several slots recopies no series. */
  #splitSamples(args: Args, database: number): Change[] {
    return Array.from({ length: this.#found.count }, (_, n) => this.#found.position(n)).flatMap((at) =>
      this.selectWritten(database, [args.view(at)]).map(({ key }): Change => {
        const request = encodeRequest(["TS.MADD", ...viewsOf(args, at, at + 3)]);
        const [slot, keys] = [this.#slotOf(database, key), [key]];
        return {
          type: "replay",
          database,
          slot,
          request,
          inputs: keys,
          outputs: keys,
          expiries: [],
          effect: "other",
        };
      }),
    );
  }

  #keyless(row: Row, args: Args): Change[] {
    if (row.fullName === "select") this.#database = Number(args.latin1(1));
    else if (row.fullName === "echo") return this.#controlRecord(args.latin1(1));
    else if (row.group === "cluster") this.#onClusterCommand(row, args);
    else if (!row.command.flags.includes("write")) return [];
    else if (row.group === "scripting")
      return this.selection.includesLibraries ? [{ type: "libraries" }] : [];
    else if (row.fullName !== "flushdb" || !this.#isSkipped(this.#database))
      throw new OperatorError(
        `${this.shard.address} ran ${commandText(args)}, which import does not repeat because it could delete other keys of the target. The target still has the earlier data. Keep it, unless that command was intended. Import again into an empty target.`,
      );
    return [];
  }

  #controlRecord(text: string): Change[] {
    const change = parseIndexChange(text);
    if (change === undefined) {
      this.#onMigrationRecord(text);
      return [];
    }
    const database = databaseOfChange(change);
    return stageOf(database) === 0 && this.selection.includesIndexesOf(database)
      ? [{ type: "index", change }]
      : [];
  }

  #onMigrationRecord(text: string): void {
    const record = parseControlRecord(text);
    if (record === undefined || record.type === "staying") return;
    if (record.type === "database") {
      this.#database = undefined;
      return;
    }
    const isOwned = (slot: number): boolean =>
      this.shard.slots.some(({ start, end }) => slot >= start && slot <= end);
    const slot = record.slots.find((each) => isOwned(each) !== (record.type === "arrived"));
    if (slot !== undefined) throw migrationError(`slot ${slot} moves to or from ${this.shard.address}`);
  }

  #onClusterCommand({ fullName }: Row, args: Args): void {
    if (fullName === "cluster|failover") return;
    const words = indexesFrom(args, 2).map((at) => args.latin1(at));
    if (fullName === "cluster|syncslots" && parsePeerRecord(words)?.type === "progress") return;
    throw migrationError(`${this.shard.address} ran ${commandText(args)}`);
  }

  /** A value can look like an expiry option, so the time in a command is never rewritten. */
  #needsShift(database: number, key: Uint8Array, expiries: readonly number[]): boolean {
    return expiries.length > 0 && this.shift.of(database, key) !== 0;
  }

  #isSkipped(database: number | undefined): boolean {
    return database === undefined || this.selection.targetDatabase(database) === undefined;
  }

  #slotOf(database: number, key: Uint8Array): number {
    return this.target.slotOf(this.selection.targetDatabase(database) ?? database, key);
  }
}

const recopy = (keys: readonly KeyName[]): Change[] => (keys.length === 0 ? [] : [{ type: "recopy", keys }]);

const indexesFrom = (args: Args, from: number): number[] =>
  Array.from({ length: Math.max(0, args.count - from) }, (_, i) => from + i);

const isCondition = (args: Args, at: number): boolean => args.is(at, "NX") || args.is(at, "XX");

/** Returns false if the command may have another result on the target, even with equal inputs. */
function isRepeatable({ fullName, group }: Row, args: Args, { product }: CopiedShard): boolean {
  // SORT reads keys that it does not name. The target may not know the RDB version of a RESTORE payload.
  if (fullName === "sort" || fullName.startsWith("restore")) return false;
  // The decay of a top-k sketch is random. In Redis, a read compresses a t-digest, and is not in the stream.
  if (group === "topk" || group === "tdigest") return false;
  // Redis propagates an approximate trim with a bound that ignores these options.
  if (fullName === "xadd" || fullName === "xtrim") return product === "slotmesh" || !hasTrimPolicy(args);
  // Valkey has another meaning for a negative LIMIT offset.
  return fullName !== "zrangestore" || product !== "Valkey";
}

/** Returns the database to which MOVE or COPY writes, if the command names one. */
function otherDatabaseOf({ fullName }: Row, args: Args): number | undefined {
  if (fullName === "move") return args.number(2);
  const at = fullName === "copy" ? indexesFrom(args, 3).findLast((each) => args.is(each, "DB")) : undefined;
  return at === undefined ? undefined : args.number(at + 1);
}
