// A journal that makes fsync of an append-only file (the main file) cheaper. Syncing a file that has grown
// takes several sequential disk writes, because the file system must also record the new length. Appended
// data is therefore also written to the journal: a preallocated file of fixed size, where a single disk write
// makes the data durable. When the journal is full, the main file is synced and the journal is reused from
// the start. After a machine crash, data missing from the main file is restored from the journal.
//
// The journal begins with the kernel's boot ID. Recovery uses this ID to distinguish a machine crash from an
// operator's edit of the main file. No journal is used if there is no boot ID, the directory cannot be
// synced, or the file system is unsuitable.
//
// Each write to the journal adds one record. Records are contiguous and consecutively numbered. Any bytes
// after the last record are stale. Record layout:
//
//   | CRC-32 of the rest u32 | data length u32 | sequence number f64 | offset in the main file f64 | data |
import { Buffer } from "node:buffer";
import { attempt, directoryOf, exists, isFile, problemOf, refuseSpecialFile, remove } from "../disk.ts";
import { syncData, syncDirectory } from "../files/fsync.ts";
import { journalOf } from "../journal.ts";
import { crc32a } from "../hash.ts";
import { fs, openPrivate } from "../files/file-system.ts";
import { rewriteInPlace, withFile } from "./repair.ts";

/**
 * Journal size in bytes. When the journal is full, clients must wait for a sync of the main file. A larger
 * journal would make that sync take longer.
 */
const SIZE = 1_048_576;
/** Offset of the first record. */
const FIRST_AT = 64;
const HEAD_BYTES = 24;
/**
 * Maximum record size in bytes, including the header. For larger appends, syncing the main file is cheaper
 * than writing the data twice.
 */
const MAX_RECORD_BYTES = 32_768;
/** Linux generates a UUID at every boot. */
const BOOT_ID_PATH = "/proc/sys/kernel/random/boot_id";
const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/**
 * File systems on which no journal is used, by their statfs(2) magic number. Network and user-space file
 * systems can lose unsynced data without a reboot of this machine, and their timestamps come from another
 * clock. FAT can expose old blocks after a crash, which recovery would mistake for an edit.
 */
const UNSAFE_FILE_SYSTEMS = new Set(
  Object.values({
    nfs: 0x6969,
    smb: 0x517b,
    smb2: 0xfe534d42,
    cifs: 0xff534d42,
    ceph: 0xc36400,
    fuse: 0x65735546,
    plan9: 0x1021997,
    fat: 0x4d44,
    exfat: 0x2011bab0,
  }),
);

export class SyncJournal {
  /** File descriptor that the caller must sync after `write`. */
  readonly file: number;
  readonly #path: string;
  /**
   * Number of pending initial fsyncs (of the journal and its directory). Until they finish, the journal might
   * not survive a crash.
   */
  #preparing = 0;
  #isUsable = true;
  #isClosed = false;
  readonly #record = Buffer.alloc(MAX_RECORD_BYTES);
  #number = 0;
  /** Offset of the next record. */
  #at = FIRST_AT;
  /** Offset in the main file up to which data has been journaled. */
  #end = 0;

  /**
   * Creates the journal for the main file at `path`. Returns undefined if a journal would not be safe. Throws
   * DiskError.
   */
  static create(path: string): SyncJournal | undefined {
    const bootId = readBootId();
    return bootId === undefined || !isSafeFileSystem(path) ? undefined : new SyncJournal(path, bootId);
  }

  private constructor(path: string, bootId: string) {
    this.#path = journalOf(path);
    refuseSpecialFile(this.#path);
    this.file = attempt(this.#path, () => openPrivate(this.#path, "w"));
    try {
      attempt(this.#path, () => {
        const empty = Buffer.alloc(SIZE);
        empty.write(bootId);
        for (let at = 0; at < SIZE;) at += fs.writeSync(this.file, empty, at);
        this.#prepare(this.file, () => {});
        const directory = fs.openSync(directoryOf(this.#path), "r");
        this.#prepare(directory, () => fs.closeSync(directory));
      });
    } catch (error) {
      this.remove(); // free the space, in case the disk is full
      throw error;
    }
  }

  /** True if the journal or its directory could not be synced. Such a journal accepts no records. */
  get isBroken(): boolean {
    return !this.#isUsable;
  }

  /** True if the journal file was deleted externally, so it would be missing after a crash. */
  get isDeleted(): boolean {
    return fs.fstatSync(this.file).nlink === 0;
  }

  #prepare(file: number, then: () => void): void {
    this.#preparing++;
    fs.fsync(file, (error) => {
      this.#preparing--;
      this.#isUsable &&= error === null;
      then();
      if (this.#isClosed) this.#closeIfIdle();
    });
  }

  /**
   * Copies the range [from, to) of the main file to the journal. Throws DiskError.
   * @param mainFile descriptor of the main file, open for reading
   * @param from all data before this offset is already durable
   * @param mainSyncedBytes all data before this offset is durable in the main file itself
   * @returns true if syncing the journal is sufficient. False if the range is too large, or the journal is
   * full or not ready: the caller must then sync the main file.
   */
  write(mainFile: number, from: number, to: number, mainSyncedBytes: number): boolean {
    const length = HEAD_BYTES + to - from;
    if (this.#preparing > 0 || !this.#isUsable || length > MAX_RECORD_BYTES) return false;
    if (this.#end <= mainSyncedBytes) this.#at = FIRST_AT;
    if (this.#at + length > SIZE) return false;
    const record = this.#record;
    attempt(this.#path, () => {
      if (fs.readSync(mainFile, record, HEAD_BYTES, to - from, from) !== to - from)
        throw new Error("the file was truncated by another process");
      record.writeUInt32LE(to - from, 4);
      record.writeDoubleLE(++this.#number, 8);
      record.writeDoubleLE(from, 16);
      record.writeUInt32LE(crc32a(record, 4, length), 0);
      for (let at = 0; at < length;) at += fs.writeSync(this.file, record, at, length - at, this.#at + at);
    });
    this.#at += length;
    this.#end = to;
    return true;
  }

  /** Deletes the journal. Call it once the main file has all the data on disk. */
  remove(): void {
    problemOf(() => remove(this.#path));
    this.close();
  }

  /** Closes the journal and leaves it on disk for recovery at the next start. */
  close(): void {
    this.#isClosed = true;
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#preparing === 0) fs.closeSync(this.file);
  }
}

/**
 * Restores the data that a file lost in a machine crash, syncs the file and removes its journal. Throws
 * DiskError.
 */
export function recoverFromJournal(path: string): void {
  const journal = journalOf(path);
  if (!exists(journal)) {
    // Sync the file anyway: a killed process may have left data only in the page cache. A file that cannot be
    // opened is reported when it is loaded.
    if (isWritableFile(path)) attempt(path, () => restore(path, []));
    return;
  }
  const records = journalRecordsOf(path);
  attempt(path, () => restore(path, records));
  // The file is complete now, so a journal that cannot be removed is harmless.
  problemOf(() => attempt(journal, () => syncDirectory(journal, () => fs.rmSync(journal))));
}

function journalRecordsOf(path: string): readonly JournalRecord[] {
  const journal = journalOf(path);
  refuseSpecialFile(journal);
  const bytes = attempt(journal, () => fs.readFileSync(journal));
  return isEdited(path, bytes) ? [] : readRecords(bytes);
}

/** Returns the data that `recoverFromJournal` would write to the file, and changes nothing. Throws DiskError. */
export function readJournalTail(path: string): JournalRecord | undefined {
  const records = exists(journalOf(path)) ? journalRecordsOf(path) : [];
  if (records.length === 0) return undefined;
  const tail = { from: records[0]!.from, bytes: Buffer.concat(records.map(({ bytes }) => bytes)) };
  return withFile(path, "r", (file) => (matchesFile(file, tail.from, tail.bytes) ? tail : undefined));
}

function isWritableFile(path: string): boolean {
  try {
    if (!isFile(path)) return false;
    fs.closeSync(fs.openSync(path, "r+"));
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns true if the main file was modified later than the journal, with no reboot since the journal was
 * created. Recovery must then be skipped: either an operator removed data on purpose, or the node itself
 * appended more data and nothing is missing.
 */
function isEdited(path: string, journal: Buffer): boolean {
  const bootId = readBootId();
  const isSameBoot = bootId !== undefined && journal.toString("latin1", 0, bootId.length) === bootId;
  return isSameBoot && touchedAtMs(path) > touchedAtMs(journalOf(path));
}

/**
 * Returns the later of mtime and ctime. A file restored from a backup may keep its old mtime, but always gets
 * a new ctime.
 */
function touchedAtMs(path: string): number {
  const times = attempt(path, () => fs.statSync(path));
  return Math.max(times.mtimeMs, times.ctimeMs);
}

function isSafeFileSystem(path: string): boolean {
  try {
    return !UNSAFE_FILE_SYSTEMS.has(fs.statfsSync(path).type >>> 0);
  } catch {
    return false;
  }
}

function readBootId(): string | undefined {
  try {
    const text = fs.readFileSync(BOOT_ID_PATH, "latin1").trim();
    return UUID.test(text) ? text : undefined;
  } catch {
    return undefined;
  }
}

export interface JournalRecord {
  readonly from: number;
  readonly bytes: Uint8Array;
}

function readRecords(journal: Buffer): readonly JournalRecord[] {
  const records: JournalRecord[] = [];
  let number: number | undefined;
  for (let at = FIRST_AT; at + HEAD_BYTES <= journal.length;) {
    const end = at + HEAD_BYTES + journal.readUInt32LE(at + 4);
    const isNext = number === undefined || journal.readDoubleLE(at + 8) === number + 1;
    if (!isNext || end > journal.length) break;
    if (crc32a(journal, at + 4, end) !== journal.readUInt32LE(at)) break;
    number = journal.readDoubleLE(at + 8);
    records.push({ from: journal.readDoubleLE(at + 16), bytes: journal.subarray(at + HEAD_BYTES, end) });
    at = end;
  }
  return records;
}

/**
 * Applies the records to the main file and syncs the whole file. After a process crash, some of the file's
 * data may exist only in the page cache.
 */
function restore(path: string, records: readonly JournalRecord[]): void {
  const file = fs.openSync(path, "r+");
  try {
    for (const { from, bytes } of records) {
      if (!matchesFile(file, from, bytes)) break;
      for (let at = 0; at < bytes.length;) at += fs.writeSync(file, bytes, at, bytes.length - at, from + at);
    }
    syncData(file);
  } catch (error) {
    rewriteInPlace(path, 0); // the next start must not take unwritten data for synced
    throw error;
  } finally {
    fs.closeSync(file);
  }
}

/**
 * Returns true if the file's content at `from` is consistent with the record. Data that did not reach the
 * disk before the crash may read as zeros.
 */
function matchesFile(file: number, from: number, bytes: Uint8Array): boolean {
  if (from > fs.fstatSync(file).size) return false;
  const buffer = Buffer.alloc(bytes.length);
  const existing = buffer.subarray(0, fs.readSync(file, buffer, 0, buffer.length, from));
  return (
    existing.equals(bytes.subarray(0, existing.length)) ||
    existing.every((byte, i) => byte === 0 || byte === bytes[i])
  );
}
