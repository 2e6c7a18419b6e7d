// Makes the syncs of a growing file cheap. One that has grown costs the disk several writes in a row, since its file system notes the
// new length in a journal of its own. So what was added is written to a second file as well, whose blocks are there and whose length
// stays: one write, and it is safe. When that file is full, the growing one is synced itself, and it begins anew. What the growing file
// lacks after a crash of the machine is taken from here.
//
// The journal begins with the kernel's boot id, which distinguishes a machine crash from an operator's edit of the growing file. Where
// there is no boot id, the directory cannot be synced or the file system is unsuitable, no journal is used. Records lie behind one another,
// numbered without a gap; what follows the last is left from earlier:
//
//   | CRC-32 of all that follows u32 | length of the bytes u32 | number f64 | where they belong in the growing file f64 | bytes |
import { Buffer } from "node:buffer";
import {
  closeSync,
  fstatSync,
  fsync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from "node:fs";
import { attempt, directoryOf, exists, isFile, problemOf, refuseSpecialFile, remove } from "../disk.ts";
import { syncData, syncDirectory } from "../files/fsync.ts";
import { journalOf } from "../journal.ts";
import { crc32a } from "../../proxy/hashes.ts";
import { builtin } from "../runtime.ts";

/** Of the file. The more it holds, the longer the sync that everybody waits for when it is full. */
const SIZE = 1_048_576;
/** Where records begin. */
const FIRST_AT = 64;
const HEAD_BYTES = 24;
/** Of a record, its head included. What is longer costs less where it belongs than in two places. */
const LONGEST = 32_768;
/** Linux generates a UUID at every boot. */
const BOOT_ID_PATH = "/proc/sys/kernel/random/boot_id";
const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/**
 * Magic numbers of statfs(2). Network and user-space file systems can lose unsynced data without a reboot of this machine, and
 * their timestamps come from another clock. FAT can expose old blocks after a crash, which recovery would take for an edit.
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
  /** To be synced after `write`. */
  readonly file: number;
  readonly #path: string;
  /** Syncs under way without which the journal might be gone after a crash. */
  #preparing = 0;
  #isUsable = true;
  #isClosed = false;
  readonly #record = Buffer.alloc(LONGEST);
  readonly #checksum = checksumOfRuntime();
  #number = 0;
  /** Where the next record goes. */
  #at = FIRST_AT;
  /** Up to here the growing file is in its records. */
  #end = 0;

  /** Returns undefined where a journal would not be safe. Throws DiskError. @param path of the growing file */
  static create(path: string): SyncJournal | undefined {
    const bootId = readBootId();
    return bootId === undefined || !isSafeFileSystem(path) ? undefined : new SyncJournal(path, bootId);
  }

  private constructor(path: string, bootId: string) {
    this.#path = journalOf(path);
    refuseSpecialFile(this.#path);
    this.file = attempt(this.#path, () => openSync(this.#path, "w", 0o644));
    try {
      attempt(this.#path, () => {
        const empty = Buffer.alloc(SIZE);
        empty.write(bootId);
        for (let at = 0; at < SIZE;) at += writeSync(this.file, empty, at);
        this.#prepare(this.file, () => {});
        const directory = openSync(directoryOf(this.#path), "r");
        this.#prepare(directory, () => closeSync(directory));
      });
    } catch (error) {
      this.remove(); // a full disk has better uses for the room
      throw error;
    }
  }

  /** True if the journal or its directory could not be synced. Such a journal accepts no records. */
  get isBroken(): boolean {
    return !this.#isUsable;
  }

  /** Whether somebody has removed it: after a crash it would be missing. */
  get isGone(): boolean {
    return fstatSync(this.file).nlink === 0;
  }

  #prepare(file: number, then: () => void): void {
    this.#preparing++;
    fsync(file, (error) => {
      this.#preparing--;
      this.#isUsable &&= error === null;
      then();
      if (this.#isClosed) this.#letGo();
    });
  }

  /**
   * Writes down what the growing file has between two places, unless that is much or there is no room for it: then the growing
   * file is to be synced itself. Throws DiskError.
   * @param grown the growing file, open for reading
   * @param from all before it is safe
   * @param settled all before it is on disk in the growing file itself
   * @returns whether a sync of the journal will do
   */
  write(grown: number, from: number, to: number, settled: number): boolean {
    const length = HEAD_BYTES + to - from;
    if (this.#preparing > 0 || !this.#isUsable || length > LONGEST) return false;
    if (this.#end <= settled) this.#at = FIRST_AT;
    if (this.#at + length > SIZE) return false;
    const record = this.#record;
    attempt(this.#path, () => {
      if (readSync(grown, record, HEAD_BYTES, to - from, from) !== to - from)
        throw new Error("the file was cut");
      record.writeUInt32LE(to - from, 4);
      record.writeDoubleLE(++this.#number, 8);
      record.writeDoubleLE(from, 16);
      record.writeUInt32LE(this.#checksum(record.subarray(4, length)), 0);
      for (let at = 0; at < length;) at += writeSync(this.file, record, at, length - at, this.#at + at);
    });
    this.#at += length;
    this.#end = to;
    return true;
  }

  /** It is needed no more: the growing file has all of it on disk. */
  remove(): void {
    problemOf(() => remove(this.#path));
    this.close();
  }

  /** Leaves it to the next start. */
  close(): void {
    this.#isClosed = true;
    this.#letGo();
  }

  #letGo(): void {
    if (this.#preparing === 0) closeSync(this.file);
  }
}

type Checksum = (bytes: Uint8Array) => number;

/** CRC-32. Node has it from 20.15 on. */
function checksumOfRuntime(): Checksum {
  const { crc32 }: { readonly crc32?: Checksum } = builtin("node:zlib");
  return crc32 ?? ((bytes) => crc32a(bytes, 0, bytes.length));
}

/** Restores what a machine crash has taken from a file, syncs the file and removes its journal. Throws DiskError. */
export function restoreEnd(path: string): void {
  const journal = journalOf(path);
  // A killed process may have left the end in the page cache. If the file cannot be opened, loading it reports why.
  if (!exists(journal)) return void problemOf(() => isFile(path) && attempt(path, () => restore(path, [])));
  refuseSpecialFile(journal);
  const bytes = attempt(journal, () => readFileSync(journal));
  const records = isEdited(path, bytes) ? [] : readRecords(bytes);
  attempt(path, () => restore(path, records));
  // The file has all of it now, so that it does no harm where it cannot be removed.
  problemOf(() => attempt(journal, () => syncDirectory(journal, () => rmSync(journal))));
}

/**
 * Whether somebody has changed the file since, on a machine that ran on: then nothing is missing but what was taken out. The
 * node itself writes the journal last, or has added something since, and then nothing is missing either.
 */
function isEdited(path: string, journal: Buffer): boolean {
  const bootId = readBootId();
  const isSameBoot = bootId !== undefined && journal.toString("latin1", 0, bootId.length) === bootId;
  return isSameBoot && touchedAtMs(path) > touchedAtMs(journalOf(path));
}

/** A backup that was put in the file's place may have brought its own time of writing along, but not that of its inode. */
function touchedAtMs(path: string): number {
  const times = attempt(path, () => statSync(path));
  return Math.max(times.mtimeMs, times.ctimeMs);
}

function isSafeFileSystem(path: string): boolean {
  try {
    return !UNSAFE_FILE_SYSTEMS.has(statfsSync(path).type >>> 0);
  } catch {
    return false;
  }
}

function readBootId(): string | undefined {
  try {
    const text = readFileSync(BOOT_ID_PATH, "latin1").trim();
    return UUID.test(text) ? text : undefined;
  } catch {
    return undefined;
  }
}

interface Written {
  readonly from: number;
  readonly bytes: Uint8Array;
}

function readRecords(journal: Buffer): readonly Written[] {
  const checksum = checksumOfRuntime();
  const records: Written[] = [];
  let number: number | undefined;
  for (let at = FIRST_AT; at + HEAD_BYTES <= journal.length;) {
    const end = at + HEAD_BYTES + journal.readUInt32LE(at + 4);
    const isNext = number === undefined || journal.readDoubleLE(at + 8) === number + 1;
    if (!isNext || end > journal.length) break;
    if (checksum(journal.subarray(at + 4, end)) !== journal.readUInt32LE(at)) break;
    number = journal.readDoubleLE(at + 8);
    records.push({ from: journal.readDoubleLE(at + 16), bytes: journal.subarray(at + HEAD_BYTES, end) });
    at = end;
  }
  return records;
}

/** The file is on disk then, all of it: after the end of a mere process it may have been in the system's memory alone. */
function restore(path: string, records: readonly Written[]): void {
  const file = openSync(path, "r+");
  try {
    for (const { from, bytes } of records) {
      if (!belongs(file, from, bytes)) break;
      for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at, bytes.length - at, from + at);
    }
    syncData(file);
  } finally {
    closeSync(file);
  }
}

/** Whether nobody has written anything else there since. What the disk was not given before the crash may read as zeros. */
function belongs(file: number, from: number, bytes: Uint8Array): boolean {
  if (from > fstatSync(file).size) return false;
  const buffer = Buffer.alloc(bytes.length);
  const there = buffer.subarray(0, readSync(file, buffer, 0, buffer.length, from));
  return (
    there.equals(bytes.subarray(0, there.length)) || there.every((byte, i) => byte === 0 || byte === bytes[i])
  );
}
