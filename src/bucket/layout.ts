// The names and the contents of a server's objects. docs/contributors/bucket.md describes this stored format.
//
//   lease.json                                          the current writer (lease.ts)
//   log/OFFSET                                          one entry: a header line, and a piece of the AOF
//   snapshots/OFFSET-SECOND-WRITER-KIND-SHA256.rdb      an AOF base with the data at that offset of the log
//
// An offset counts the bytes of all earlier entries, without their headers. All writers therefore agree on the name of
// the next entry, and a conditional write lets only one of them create it.
import { bytesOf, byteText } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";
import { digest } from "../io/hash.ts";
import type { ListedObject } from "./store.ts";

export const FORMAT = 1;
export const LEASE_KEY = "lease.json";
export const LOG_PREFIX = "log/";
export const SNAPSHOT_PREFIX = "snapshots/";
/** The number of random bytes in a writer's ID. Each start of a server is a new writer. */
export const WRITER_ID_BYTES = 16;

/** A writer's first entry. It takes the name that the previous writer would use next, and is never deleted. */
export const FENCE = bytesOf("#FENCE\r\n");
/** The data after this entry is that of the writer's `reset` snapshot, and does not follow from the earlier log. */
export const RESET = bytesOf("#SNAPSHOT\r\n");

const ENTRY_KEY = /^log\/(\d{16})$/;
const SNAPSHOT_KEY = /^snapshots\/(\d{16})-(\d+)-([\da-f]{32})-(regular|reset)-([\da-f]{64})\.rdb$/;

export interface Entry extends ListedObject {
  readonly offset: number;
  readonly end: number;
  /** The size shows the kind, because every command and annotation of the AOF is longer than FENCE and RESET. */
  readonly kind: "fence" | "reset" | "writes";
}

export interface SnapshotName {
  /** An entry begins here, unless this is the end of the log. */
  readonly offset: number;
  /** When the snapshot was taken, in Unix seconds. */
  readonly second: number;
  readonly writer: string;
  /** A `reset` snapshot counts only if its writer has appended a RESET entry that ends at `offset`. */
  readonly kind: "regular" | "reset";
  readonly sha256: string;
}

export interface StoredSnapshot extends SnapshotName, ListedObject {}

const offsetText = (offset: number): string => String(offset).padStart(16, "0");

export const entryKey = (offset: number): string => LOG_PREFIX + offsetText(offset);

export const snapshotKey = ({ offset, second, writer, kind, sha256 }: SnapshotName): string =>
  `${SNAPSHOT_PREFIX}${offsetText(offset)}-${second}-${writer}-${kind}-${sha256}.rdb`;

/** The header is an AOF annotation, so concatenated entries are a valid AOF. */
const headerOf = (writer: string, offset: number, sha256: string): string =>
  `#ENTRY:${FORMAT}:${writer}:${offsetText(offset)}:${sha256}\r\n`;

const HEADER_BYTES = headerOf("0".repeat(2 * WRITER_ID_BYTES), 0, "0".repeat(64)).length;

export function encodeEntry(writer: string, offset: number, pieces: readonly Uint8Array[]): Uint8Array {
  const bytes = joinBytes([new Uint8Array(HEADER_BYTES), ...pieces]);
  bytes.set(bytesOf(headerOf(writer, offset, digest("sha256", bytes.subarray(HEADER_BYTES)))));
  return bytes;
}

export interface EntryContent {
  readonly writer: string;
  readonly payload: Uint8Array;
}

/** Returns undefined if the bytes are not an intact entry for this offset. */
export function decodeEntry(offset: number, bytes: Uint8Array): EntryContent | undefined {
  const [header, payload] = [byteText(bytes.subarray(0, HEADER_BYTES)), bytes.subarray(HEADER_BYTES)];
  const writer = header.split(":")[2] ?? "";
  return header === headerOf(writer, offset, digest("sha256", payload)) ? { writer, payload } : undefined;
}

export const isServerObject = ({ key }: ListedObject): boolean =>
  key === LEASE_KEY || ENTRY_KEY.test(key) || SNAPSHOT_KEY.test(key);

/** Returns undefined for an object of another program. */
export function parseEntry(object: ListedObject): Entry | undefined {
  const match = ENTRY_KEY.exec(object.key);
  if (match === null) return undefined;
  const [offset, length] = [Number(match[1]), Math.max(0, object.sizeBytes - HEADER_BYTES)];
  const kind = length === FENCE.length ? "fence" : length === RESET.length ? "reset" : "writes";
  return { ...object, offset, end: offset + length, kind };
}

/** Returns undefined for an object of another program. */
export function parseSnapshot(object: ListedObject): StoredSnapshot | undefined {
  const [, offset, second, writer, kind, sha256] = SNAPSHOT_KEY.exec(object.key) ?? [];
  if (writer === undefined || sha256 === undefined) return undefined;
  const name = { offset: Number(offset), second: Number(second), writer, sha256 };
  return { ...object, ...name, kind: kind === "reset" ? "reset" : "regular" };
}
