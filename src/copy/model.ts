// The pipeline that backup, restore, import and verify share: a source yields keys, and a sink receives them.
// Sources are in source/. The main sink, in target/, routes the keys by slot to a deployment.
import { byteText } from "../base/byte-text.ts";
import type { StoredIndex, UnsupportedSearchError } from "../rdb/indexes/stored-index.ts";
import type { Omission } from "./omissions.ts";

/** A key without its value. */
export interface SourceKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** Unix milliseconds. Undefined if the key does not expire. */
  readonly expireAtMs: number | undefined;
}

/** Returns a string that identifies the key among all databases. */
export const qualifiedName = ({ database, key }: SourceKey): string => `${database} ${byteText(key)}`;

/** The types whose large values travel in pieces. */
export type SplittableType = "string" | "list" | "set" | "zset" | "hash";

/** Streams are split only if they are stored (source/stream-pieces.ts) or read without DUMP (source/plain/). */
export type PiecesType = SplittableType | "stream";

/** The command that returns the length of a value, by type. */
export const LENGTH_COMMANDS: Readonly<Record<PiecesType, string>> = {
  string: "STRLEN",
  list: "LLEN",
  set: "SCARD",
  zset: "ZCARD",
  hash: "HLEN",
  stream: "XLEN",
};

/** Receives one value in pieces, so that its size does not affect memory usage. */
export interface PieceSink {
  /**
   * Receives one or more encoded commands that add to the key: APPEND, RPUSH, SADD, ZADD, HSET or HPEXPIREAT.
   * A stream has RESTORE, XADD and XSETID. The sink owns the bytes.
   */
  add(requests: Uint8Array): void;
  /** Completes the value. The sink applies the key's expiry here. */
  end(): void;
}

/**
 * Receives the contents of a source. Unless stated otherwise, byte arrays are valid only during the call. A method
 * may throw an OperatorError, which stops the source. Several values can be open in pieces at once, because shards
 * are read in parallel.
 */
export interface KeySink {
  /** Returns false if the sink ignores the key. A source asks once per key, and then skips the key's value. */
  wants(key: SourceKey): boolean;
  /** Receives the source code of a function library. Each shard of a cluster may report the same library. */
  library(code: Uint8Array): void;
  /** Receives the definition or the tombstone of a search index. Each shard of a cluster may report the same. */
  index?(index: StoredIndex): void;
  /** Receives data of RediSearch that slotmesh cannot use. Default: the data is ignored. */
  unsupportedSearch?(error: UnsupportedSearchError): void;
  /** Receives each item that the source skips. Default: it is ignored. */
  skipped?(kind: Omission): void;
  /** Receives a sentence about something that loses no data. The source may repeat it. Default: it is ignored. */
  warning?(text: string): void;
  /** Like `warning`, for data that the source lacks or may lack. @param slots the affected slots. Default: all. */
  gap?(text: string, slots?: readonly number[]): void;
  /** Like `warning`, for a part of the source's data that cannot be copied, such as the expiry time of a member. */
  loss?(text: string): void;
  /** Receives a compaction rule of a time series, after the series' payload. Default: it is ignored. */
  rule?(source: SourceKey, destination: Uint8Array): void;
  string(key: SourceKey, value: Uint8Array): void;
  /** Receives a DUMP payload in the oldest RDB version that can hold the value. The sink owns the blocks. */
  payload(key: SourceKey, blocks: readonly Uint8Array[]): void;
  /** Starts a large value, a hash with field expiries, or a collection that was read without DUMP. The value replaces an existing key. */
  pieces(key: SourceKey, type: PiecesType): PieceSink;
  /**
   * @param description names the type, such as "a module's value (type graphdata)"
   * @param server the address of the target that lacks the type, unless slotmesh itself does
   */
  unsupported(key: SourceKey, description: string, server?: string): void;
  /** Resolves when the sink can take more. A source awaits it after each chunk of input. Rejects if the sink failed. */
  ready(): Promise<void>;
}

export interface KeySource {
  /** The part that the current `read` has completed, from 0 to 1. It may be an estimate. */
  readonly fraction: number;
  /** Passes all libraries and keys to the sink. Rejects with an OperatorError. */
  read(sink: KeySink): Promise<void>;
}

export const warningLine = (warning: string): string => `Warning: ${warning}`;

/**
 * A backup or an RDB file. Every `read` checks sizes, checksums and counts, but it may yield keys before it finds a
 * mismatch. To check the files before the first write, read them twice. A failure of the disk is a DiskError,
 * and that of a bucket is a BucketError.
 */
export interface StoredSource extends KeySource {
  /** The path and a summary, such as `dump.rdb (RDB version 10, 1.2 GiB)`. */
  readonly description: string;
  readonly sizeBytes: number;
  /** Identifies the content, wherever it is stored. Valid after a read. */
  readonly fingerprint: string;
  /** The part that the flushes have removed, if the source is AOFs that stop before a flush. */
  readonly flushed?: StoredSource | undefined;
  /** Beside that part: the AOFs with keys that are read to their end, because their shards were not flushed. */
  readonly unflushedPaths?: readonly string[];
  /** In that part, the databases that have since been swapped with a database that was not flushed. */
  readonly swappedDatabases?: readonly number[];
  /** Set if one of the undone flushes may have been intended. Lists the flushes, and explains how to choose. */
  readonly flushDoubt?: string | undefined;
  /** Describes the time of a database's keys, such as `as of 2026-05-04T13:30:00Z`. */
  pointOf(database: number): string;
}
