// Checks that every synced byte of an AppendFile survives a machine crash, either in the file itself or in
// its sync journal. The journal is a companion file with copies of recent appends, which is synced in place
// of the main file.
import { expect, test as anyTest } from "bun:test";
import {
  copyFileSync,
  existsSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { AppendFile } from "../../../../src/io/append-file/append-file.ts";
import { journalOf } from "../../../../src/io/journal.ts";
import { recoverFromJournal } from "../../../../src/io/append-file/sync-journal.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { afterReboot, withCrashes } from "../../../support/persistence/crashes.ts";
import { eventually } from "../../../support/eventually.ts";
import {
  failingDirectorySync,
  fileSystemOfType,
  watchingSyncs,
  WITHOUT_BOOT_ID,
  withFs,
} from "../../../support/persistence/file-systems.ts";
import { seeded } from "../../../support/random.ts";
import { canMount, smallDisk } from "../../../support/persistence/disks.ts";
import { tempDir } from "../../../support/temp.ts";
import { repetitions } from "../../../support/repetitions.ts";

const scope = fileScope();
const hasTmpfs = await canMount(smallDisk);
/** Skips the tests if the temporary directory is on NFS, FUSE or 9P, where AppendFile uses no journal. */
const test = anyTest.skipIf([0x6969, 0x65735546, 0x1021997].includes(statfsSync(tmpdir()).type));
/** Offset of the journal's first record, and size of a record header in bytes. */
const [FIRST_AT, HEAD] = [64, 24];
/** Maximum payload of one journal record, in bytes. */
const MAX_RECORD_BYTES = 32_768 - HEAD;

const ALL = Buffer.from(Array.from({ length: 4_000_000 }, (_, i) => 97 + (i % 23)));
/** Returns the expected file content in the range [from, to). */
const textOf = (from: number, to: number): Buffer<ArrayBuffer> => ALL.subarray(from, to);

function grow(file: AppendFile, length: number): void {
  file.append([textOf(file.sizeBytes, file.sizeBytes + length)]);
}

function sync(file: AppendFile): void {
  file.syncWithin(Infinity, (problem) => expect(problem).toBeUndefined());
}

/**
 * Appends and syncs until the file uses its journal. The journal is not used until it has itself been synced
 * to disk.
 */
function untilJournaled(file: AppendFile): Promise<unknown> {
  return eventually(() => {
    grow(file, 10);
    sync(file);
    return readFileSync(journalOf(file.path)).readUInt32LE(FIRST_AT + 4) > 0;
  });
}

test("recovery restores every synced byte, at any crash point", () =>
  seeded(async (random) => {
    const directory = tempDir(scope);
    const file = new AppendFile(join(directory, "file"), true, true);
    let restored = 0;
    const checkRecovery = (left: string): void => {
      const path = join(left, "file");
      const before = readFileSync(path).length;
      recoverFromJournal(path);
      const bytes = readFileSync(path);
      expect(bytes.equals(textOf(0, bytes.length))).toBe(true);
      expect(bytes.length).toBeGreaterThanOrEqual(file.syncedBytes);
      if (before < file.syncedBytes) restored++;
      rmSync(left, { recursive: true });
    };
    const run = async (): Promise<void> => {
      await untilJournaled(file);
      for (let i = 0; i < repetitions(18, 45); i++) {
        grow(
          file,
          random.pick([
            1,
            5000,
            MAX_RECORD_BYTES - 1,
            MAX_RECORD_BYTES,
            MAX_RECORD_BYTES,
            MAX_RECORD_BYTES,
            MAX_RECORD_BYTES + 1,
          ]),
        );
        if (random.chance(0.9)) sync(file);
        if (random.chance(0.02)) file.syncNow();
        if (random.chance(0.1)) await new Promise((done) => file.sync(done));
      }
      file.close();
    };
    await withCrashes(scope, directory, (crash) => checkRecovery(crash.directory), run);
    expect(restored).toBeGreaterThan(repetitions(3, 10));
  }));

/** Returns a file with data that has been synced only to the journal. */
async function journaled(): Promise<AppendFile> {
  const file = new AppendFile(join(tempDir(scope), "file"), true, true);
  await untilJournaled(file);
  return file;
}

/**
 * Creates a file and its journal as a machine crash leaves them: the last three appends exist only in the
 * journal.
 * @param isSameRun if true, the journal keeps the current boot ID, as if a user had truncated the file and
 * the machine had not crashed
 */
async function crashed(
  isSameRun = false,
): Promise<{ path: string; size: number; lengths: readonly number[] }> {
  const file = await journaled();
  file.syncNow();
  const size = file.sizeBytes;
  const lengths = [100, 200, 300];
  for (const length of lengths) {
    grow(file, length);
    sync(file);
  }
  const path = join(tempDir(scope), "file");
  for (const nameOf of [(name: string) => name, journalOf]) copyFileSync(nameOf(file.path), nameOf(path));
  file.syncNow();
  file.close();
  expect(existsSync(journalOf(file.path))).toBe(false);
  truncateSync(path, size);
  if (!isSameRun) writeFileSync(journalOf(path), afterReboot(readFileSync(journalOf(path))));
  return { path, size, lengths };
}

test("a torn record and all records after it are ignored", async () => {
  const { path, size } = await crashed();
  const journal = readFileSync(journalOf(path));
  journal[FIRST_AT + HEAD + 100 + HEAD + 50]! ^= 1;
  writeFileSync(journalOf(path), journal);
  recoverFromJournal(path);
  expect(readFileSync(path)).toEqual(textOf(0, size + 100));
});

test("recovery repairs zero-filled gaps that were not written before the crash", async () => {
  const { path, size } = await crashed();
  writeFileSync(
    path,
    Buffer.concat([textOf(0, size + 50), Buffer.alloc(120), textOf(size + 170, size + 180)]),
  );
  recoverFromJournal(path);
  expect(readFileSync(path)).toEqual(textOf(0, size + 600));
});

test("a manual truncation is not undone, unless the machine has rebooted", async () => {
  const { path, size } = await crashed(true);
  const journal = readFileSync(journalOf(path));
  const later = statSync(journalOf(path)).mtimeMs / 1000 + 0.1;
  utimesSync(path, later, later);
  recoverFromJournal(path);
  expect(readFileSync(path)).toEqual(textOf(0, size));
  writeFileSync(journalOf(path), afterReboot(journal));
  recoverFromJournal(path);
  expect(readFileSync(path)).toEqual(textOf(0, size + 600));
});

test("data that another program wrote after the crash is kept", async () => {
  const { path, size } = await crashed();
  const text = Buffer.concat([textOf(0, size + 100), Buffer.from("others")]);
  writeFileSync(path, text);
  recoverFromJournal(path);
  expect(readFileSync(path)).toEqual(text);
  expect(existsSync(journalOf(path))).toBe(false);
});

test("an empty or truncated journal changes nothing", async () => {
  const { path, size } = await crashed();
  for (const journal of [
    Buffer.alloc(0),
    Buffer.alloc(10),
    Buffer.alloc(1000),
    readFileSync(journalOf(path)).subarray(0, 100),
  ]) {
    writeFileSync(journalOf(path), journal);
    recoverFromJournal(path);
    expect(readFileSync(path)).toEqual(textOf(0, size));
  }
});

test("a restored backup is not modified, even if it has its original modification time", async () => {
  const { path, size } = await crashed(true);
  const { mtimeMs } = statSync(path);
  await eventually(() => {
    utimesSync(path, mtimeMs / 1000, mtimeMs / 1000);
    return statSync(path).ctimeMs > mtimeMs + 50;
  });
  recoverFromJournal(path);
  expect(readFileSync(path)).toEqual(textOf(0, size));
});

test("truncating a file on open removes the old journal", async () => {
  const { path } = await crashed();
  new AppendFile(path, true, true).close();
  expect(existsSync(journalOf(path))).toBe(false);
});

test("if the journal is deleted, the data that it covered is synced again", async () => {
  const file = await journaled();
  file.checkJournal();
  expect(file.syncedBytes).toBe(file.sizeBytes);
  rmSync(journalOf(file.path));
  file.checkJournal();
  expect(file.syncedBytes).toBeLessThan(file.sizeBytes);
  sync(file);
  expect(file.syncedBytes).toBe(file.sizeBytes);
  expect(existsSync(journalOf(file.path))).toBe(true);
  file.close();
});

test("a file closed during a sync removes its journal when the sync completes", async () => {
  const file = await journaled();
  grow(file, 10);
  const end = new Promise((done) => file.sync(done));
  file.close();
  expect(existsSync(journalOf(file.path))).toBe(true);
  await end;
  expect(existsSync(journalOf(file.path))).toBe(false);
});

test.skipIf(!hasTmpfs)(
  "without disk space for a journal, the file itself is synced and can use the space",
  async () => {
    const directory = await smallDisk(scope, 1);
    const file = new AppendFile(join(directory, "file"), true, true);
    grow(file, 10);
    sync(file);
    expect(file.syncedBytes).toBe(10);
    grow(file, 900_000);
    sync(file);
    expect(file.syncedBytes).toBe(900_010);
    file.close();
  },
);

test.each([
  ["without a boot ID", WITHOUT_BOOT_ID],
  ["where a directory cannot be synced", failingDirectorySync("EINVAL")],
  ["on NFS", fileSystemOfType(0x6969)],
  ["on a FUSE mount", fileSystemOfType(0x65735546)],
])("%s the file itself is synced and no journal remains", async (_, calls) => {
  const synced: string[] = [];
  await withFs({ ...calls, ...watchingSyncs((path) => synced.push(basename(path))) }, async () => {
    const file = new AppendFile(join(tempDir(scope), "file"), true, true);
    await eventually(() => {
      grow(file, 10);
      sync(file);
      expect(synced.splice(0)).toEqual(["file"]);
      return !existsSync(journalOf(file.path));
    });
    expect(file.syncedBytes).toBe(file.sizeBytes);
    file.close();
  });
});

test("a file without a journal is synced before it is loaded: a killed process may have left it in the page cache", async () => {
  const path = join(tempDir(scope), "file");
  writeFileSync(path, "written");
  const synced: string[] = [];
  await withFs(
    watchingSyncs((name) => synced.push(basename(name))),
    () => recoverFromJournal(path),
  );
  expect(synced).toEqual(["file"]);
});

test.each([
  ["has no boot ID", (journal: Buffer) => journal.fill(0, 0, FIRST_AT)],
  ["has a boot ID", (journal: Buffer) => journal],
])("on a system without a boot ID, a journal that %s is replayed", async (_, change) => {
  const { path, size } = await crashed(true);
  writeFileSync(journalOf(path), change(readFileSync(journalOf(path))));
  const later = statSync(journalOf(path)).mtimeMs / 1000 + 0.1;
  utimesSync(path, later, later);
  await withFs(WITHOUT_BOOT_ID, () => recoverFromJournal(path));
  expect(readFileSync(path)).toEqual(textOf(0, size + 600));
});
