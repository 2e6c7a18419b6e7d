// Converts the RDB values of any Redis or Valkey version into the forms that a KeySink receives.
import {
  RDB_AUX,
  RDB_PAYLOAD_CHECKSUM,
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_ARRAY,
  RDB_TYPE_HASH,
  RDB_TYPE_MODULE,
  RDB_TYPE_STREAM,
  RDB_TYPE_STREAM_4,
  RDB_TYPE_STRING,
  RDB_VERSION,
  RDB_VERSION_PRODUCERS,
} from "../../../assembly/rdb/format.ts";
import { missingTypes } from "../../admin/type-support.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { joinBytes, plainBytes } from "../../base/copies.ts";
import { OperatorError } from "../../client/errors.ts";
import type { IncomingValue } from "../../engine/incoming.ts";
import {
  CollectedValue,
  FIELD_EXPIRY_TYPES,
  SMALL_VALUE_BYTES,
  STREAM_TYPES,
} from "../../rdb/collected-value.ts";
import { corruptValue, keyText, RdbError, UnsupportedValueError } from "../../rdb/errors.ts";
import { foreignTypeName, KEYDB_EXPIRIES_LOST } from "../../rdb/foreign-formats.ts";
import { HashTemplates, isTemplateType } from "../../rdb/hash-templates.ts";
import { knownVersion } from "../../rdb/header.ts";
import { SERIES_TYPE, T_DIGEST_TYPE } from "../../rdb/module-types.ts";
import { PayloadBuilder, payloadVersion } from "../../rdb/payload.ts";
import { COLLECTIONS } from "../../rdb/collection-types.ts";
import type { RdbValue } from "../../rdb/sink.ts";
import { skipArray, skipModuleValue } from "../../rdb/skipped-values.ts";
import {
  isExtendedValue,
  isUnsupportedType,
  moduleIdOf,
  moduleTypeName,
  unknownTypeName,
  unsupportedName,
} from "../../rdb/unsupported.ts";
import { type Parse, ValueParser } from "../../rdb/value-parser.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import { connectServer, type Deployment, type CopiedShard } from "../deployment.ts";
import type { KeySink, SourceKey } from "../model.ts";
import { rdbVersionOf } from "../rdb-versions.ts";
import { withWholeWeights } from "./plain-digest.ts";
import { ruleDestinations } from "./series-rules.ts";
import type { StreamSplitter } from "./stream-pieces.ts";
import { ValueEngine } from "./value-engine.ts";
import { collectionPieces, SEQUENCE_TYPES, stringPieces } from "./value-pieces.ts";

const always = (): boolean => true;

const PRODUCERS_LOST =
  "A stream has idempotent producers (XADD IDMP). Only slotmesh and Redis 8.6 and later keep their state.";

/** A stream that never had a producer ends with three zeros: the number of producers, and two counters. */
const hasProducers = (type: number, blocks: readonly Uint8Array[]): boolean =>
  STREAM_TYPES.has(type) &&
  type >= RDB_TYPE_STREAM_4 &&
  joinBytes(blocks.slice(-3)).subarray(-3).some(Boolean);

export const newerVersionWarning = (version: number): string =>
  `RDB version ${version} is newer than slotmesh knows. Only the types of version ${knownVersion(version)} are read.`;

/**
 * Returns true if the description of an unsupported value blames its format, so that ordinary commands may still read
 * the value: an unknown RDB type, a type of Dragonfly, or another encoding of a supported module type.
 */
export const isUnknownFormat = (description: string): boolean =>
  /RDB type \d| in encoding \d/.test(description);

/** Returns true if `asOperatorError` has made the error from a malformed or unknown format. */
export const isDecodingError = (error: unknown): error is OperatorError =>
  error instanceof OperatorError && error.cause instanceof RdbError;

export class ValueDecoder extends ValueEngine {
  /**
   * The newest RDB version that a stream's payload may have. Version 10 lacks the active times of consumers, the
   * versions before 13 lack idempotent producers, and those before 14 lack the order of the entries that XNACK has
   * released. All other payloads have version 10. Default: 10, which every supported server reads.
   */
  streamVersion: number = RDB_VERSION;
  /** False to compress a t-digest before it is passed on, because only slotmesh reads a buffer. Default: true. */
  keepsDigestBuffers = true;
  /** False if a stream that loses its idempotent producers counts as whole. */
  needsProducers = true;
  readonly #payloads = new PayloadBuilder(this.rdb);
  /** By name: the module types that a master of the target lacks. */
  readonly #missingTypes = new Map<string, { readonly description: string; readonly server: string }>();

  /** @param splitter without it, a stream of any size is one payload */
  constructor(private readonly splitter?: StreamSplitter) {
    super();
  }

  /** Keeps every detail of values that all masters of the target can read, and excludes the types that they lack. */
  async adaptTo(target: Deployment): Promise<void> {
    this.streamVersion = Math.min(...target.shards.map(rdbVersionOf));
    this.keepsDigestBuffers = target.shards.every(({ product }) => product === "slotmesh");
    await this.excludeTypesMissingIn(target);
  }

  /** Treats a module type that a master lacks as unsupported. */
  async excludeTypesMissingIn({ shards }: Deployment): Promise<void> {
    const ask = async ({ target, address }: CopiedShard): Promise<void> => {
      const server = await connectServer(target);
      for (const { name, noun } of await missingTypes(server).finally(() => server.close()))
        this.#missingTypes.set(name, { description: `a ${noun} (type ${name})`, server: address });
    };
    await Promise.all(shards.map(ask));
  }

  /** Passes a DUMP payload to the sink, without calling `wants`. Throws an OperatorError if it is invalid. */
  dump(key: SourceKey, payload: Uint8Array, sink: KeySink): void {
    try {
      this.#dump(key, plainBytes(payload), sink);
    } catch (error) {
      throw asOperatorError(error, `the DUMP payload of key ${keyText(key.key)}`);
    }
  }

  /**
   * Starts decoding a collection. It reaches the sink in pieces once it exceeds SMALL_VALUE_BYTES, so the caller
   * must not feed much more than that at once. `key` must stay valid.
   */
  collection(key: SourceKey, type: number, sink: KeySink): RdbValue {
    if (STREAM_TYPES.has(type)) return this.#stream(key, type, sink);
    if (type === RDB_TYPE_MODULE) return this.#moduleValue(key, sink);
    const inPieces = (): RdbValue => collectionPieces(this, key, type, sink);
    if (FIELD_EXPIRY_TYPES.has(type)) return inPieces();
    return this.#collect(key, type, sink, SEQUENCE_TYPES.has(type) ? inPieces : undefined);
  }

  /** Starts skipping a value of any type. `key` must stay valid. */
  skip(key: Uint8Array, type: number): RdbValue {
    if (type === RDB_TYPE_STRING) return new ValueParser((input) => input.skipString());
    if (type === RDB_TYPE_MODULE) return new ValueParser(skipModuleValue);
    if (type === RDB_TYPE_ARRAY) return new ValueParser(skipArray);
    return discarded(this.open(key, type, false));
  }

  /** Passes the complete RDB value of a supported module type to the sink. Throws an RdbError if it is corrupt. */
  module(key: SourceKey, blocks: readonly Uint8Array[], sink: KeySink): void {
    const bytes = joinBytes(blocks);
    const missing = this.#missingTypes.get(moduleTypeName(bytes));
    if (missing !== undefined) return sink.unsupported(key, missing.description, missing.server);
    let payload: Uint8Array[];
    try {
      payload = this.#modulePayload(key.key, bytes);
    } catch (error) {
      if (!(error instanceof UnsupportedValueError)) throw error;
      return sink.unsupported(key, error.description);
    }
    sink.payload(key, payload);
    if (moduleTypeName(bytes) === SERIES_TYPE.name)
      for (const destination of ruleDestinations(bytes, this.codec)) sink.rule?.(key, destination);
  }

  /** Collects the value before decoding it, so that an unsupported value can be skipped. */
  #moduleValue(key: SourceKey, sink: KeySink): RdbValue {
    const onComplete = (blocks: readonly Uint8Array[]): void => this.module(key, blocks, sink);
    return new CollectedValue(new ValueParser(skipModuleValue), onComplete, always);
  }

  /** Only RedisJSON 8.8 reads its newest form. Every server with the type reads the form that the engine writes. */
  #modulePayload(key: Uint8Array, bytes: Uint8Array): Uint8Array[] {
    if (this.rdb.isNewerModuleForm(moduleIdOf(bytes)!))
      return [this.convert(key, RDB_TYPE_MODULE, [bytes], RDB_VERSION)!];
    if (!this.keepsDigestBuffers && moduleTypeName(bytes) === T_DIGEST_TYPE.name) {
      // A compression leaves a single observation in the buffer.
      const plain = withWholeWeights(this.compressDigest(key, bytes));
      return this.#payloads.build(RDB_TYPE_MODULE, [plain], RDB_VERSION);
    }
    const value = this.open(key, RDB_TYPE_MODULE, true);
    value.feed(bytes);
    value.abandon();
    return this.#payloads.build(RDB_TYPE_MODULE, [bytes], RDB_VERSION);
  }

  #stream(key: SourceKey, type: number, sink: KeySink): RdbValue {
    const { splitter } = this;
    // For the oldest type, a server derives the groups' counters from the entries, so both must arrive together.
    if (splitter === undefined || type === RDB_TYPE_STREAM) return this.#collect(key, type, sink);
    const inPieces = (): RdbValue =>
      splitter.open(this, key, type, sink, (value) => this.#payload(key, type, [value], sink));
    if (splitter.has(key)) return inPieces();
    return this.#collect(
      key,
      type,
      sink,
      splitter.isFirstRead ? inPieces : undefined,
      splitter.thresholdBytes,
    );
  }

  /** Passes the value to the sink as one payload, unless it exceeds the limit and `inPieces` takes over. */
  #collect(
    key: SourceKey,
    type: number,
    sink: KeySink,
    inPieces?: () => RdbValue,
    limitBytes?: number,
  ): RdbValue {
    const value = this.open(key.key, type, !STREAM_TYPES.has(type));
    const onComplete = (blocks: readonly Uint8Array[]): void => {
      value.abandon();
      if (value.isEmpty) sink.skipped?.("emptyKeys");
      else sink.payload(key, this.#payload(key, type, blocks, sink));
    };
    return new CollectedValue(value, onComplete, always, inPieces, limitBytes);
  }

  #payload(key: SourceKey, type: number, blocks: readonly Uint8Array[], sink: KeySink): Uint8Array[] {
    if (this.needsProducers && this.streamVersion < RDB_VERSION_PRODUCERS && hasProducers(type, blocks))
      sink.loss?.(PRODUCERS_LOST);
    const version = this.rdb.versionOfType(type);
    const newestVersion = STREAM_TYPES.has(type) ? this.streamVersion : RDB_VERSION;
    return version > newestVersion
      ? [this.convert(key.key, type, blocks, newestVersion)!]
      : this.#payloads.build(type, blocks, version);
  }

  #dump(key: SourceKey, payload: Uint8Array, sink: KeySink): void {
    const found = this.#checkFooter(payload);
    const version = knownVersion(found);
    const type = this.rdb.typeOfByte(payload[0]!, version);
    const bytes = payload.subarray(1, -RDB_PAYLOAD_FOOTER);
    if (isUnsupportedType(type, version) && !isExtendedValue(this.rdb, type, bytes))
      return sink.unsupported(key, unsupportedName(type, bytes));
    const foreignName = foreignTypeName(type, version);
    const hasTemplate = isTemplateType(type, version);
    const isKnown =
      type === RDB_TYPE_STRING || type === RDB_TYPE_MODULE || COLLECTIONS.has(type) || hasTemplate;
    if (foreignName !== undefined || (!isKnown && found > version))
      return sink.unsupported(key, foreignName ?? unknownTypeName(payload[0]!));
    const value =
      type === RDB_TYPE_STRING
        ? new ValueParser((input) => this.#string(input, key, sink))
        : hasTemplate
          ? new HashTemplates(this.codec).open(key.key, type, this.collection(key, RDB_TYPE_HASH, sink))
          : this.collection(key, type, sink);
    let at = 0;
    try {
      while (value.needed > 0 && value.needed <= bytes.length - at)
        at += value.feed(bytes.subarray(at, at + Math.max(value.needed, SMALL_VALUE_BYTES)));
    } finally {
      value.abandon();
    }
    if (value.needed > 0 || (at < bytes.length && bytes[at] !== RDB_AUX)) throw corruptValue(key.key);
    // KeyDB appends a timestamp, which RESTORE ignores.
    if (at < bytes.length && type !== RDB_TYPE_STRING) sink.loss?.(KEYDB_EXPIRIES_LOST);
  }

  /** Returns the payload's RDB version. */
  #checkFooter(payload: Uint8Array): number {
    if (payload.length <= RDB_PAYLOAD_FOOTER) throw new RdbError("the payload is truncated");
    const version = payloadVersion(payload);
    const checksumAt = payload.length - RDB_PAYLOAD_CHECKSUM;
    const checksum = new DataView(payload.buffer, payload.byteOffset).getBigUint64(checksumAt, true);
    if (checksum !== this.rdb.crc64(0n, payload.subarray(0, checksumAt)))
      throw new RdbError("wrong checksum");
    return version;
  }

  *#string(input: ValueParser, key: SourceKey, sink: KeySink): Parse {
    const head = yield* input.stringHead();
    if ("integer" in head) sink.string(key, bytesOf(String(head.integer)));
    else if (head.length > SMALL_VALUE_BYTES) yield* stringPieces(input, key, head, sink);
    else sink.string(key, yield* input.text(head, this.codec));
  }
}

function discarded(value: IncomingValue): RdbValue {
  return {
    get needed(): number {
      return value.needed;
    },
    feed(bytes) {
      const taken = value.feed(bytes);
      if (value.needed === 0) value.abandon();
      return taken;
    },
    abandon: () => value.abandon(),
  };
}

/** Converts the errors of decoding. Returns any other error, such as a sink's, unchanged. */
export function asOperatorError(error: unknown, subject: string): unknown {
  if (error === OUT_OF_MEMORY)
    return new OperatorError(`cannot read ${subject}: a value is too large to decode`);
  return error instanceof RdbError
    ? new OperatorError(`cannot read ${subject}: ${error.message}`, { cause: error })
    : error;
}
