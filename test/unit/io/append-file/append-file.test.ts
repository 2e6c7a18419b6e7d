// Tests AppendFile: all-or-nothing appends, and tracking of the bytes that have been synced to disk.
import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AppendFile } from "../../../../src/io/append-file/append-file.ts";
import { DiskError } from "../../../../src/io/disk.ts";
import { FaultDomain } from "../../../../src/io/fault-domain.ts";
import { eventually } from "../../../support/eventually.ts";
import { realFs, systemError, withFs } from "../../../support/persistence/file-systems.ts";
import { filesOpenIn } from "../../../support/system/open-files.ts";

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "slotmesh-append-"));
  path = join(directory, "file");
});
afterEach(() => rmSync(directory, { recursive: true }));

const bytes = (text: string): Buffer => Buffer.from(text);
const failToWrite = (): never => {
  throw systemError("ENOSPC");
};
const synced = (file: AppendFile): Promise<DiskError | undefined> => new Promise((done) => file.sync(done));

test("opening a file appends to it or truncates it", () => {
  writeFileSync(path, "old");
  const file = new AppendFile(path, false, true);
  file.append([bytes("+1"), bytes(""), bytes("+2")]);
  expect([file.sizeBytes, readFileSync(path, "utf8")]).toEqual([7, "old+1+2"]);
  file.close();
  const other = new AppendFile(path, true, true);
  expect([other.sizeBytes, readFileSync(path, "utf8")]).toEqual([0, ""]);
  other.close();
});

test("an append may have more pieces than one system call takes", () => {
  const file = new AppendFile(path, true, true);
  const texts = Array.from({ length: 3000 }, (_, i) => `${i},`);
  file.append(texts.map(bytes));
  expect([file.sizeBytes, readFileSync(path, "utf8")]).toEqual([texts.join("").length, texts.join("")]);
  file.close();
});

test.each([0, 2, 3, 4, 8])(
  "a write of several pieces that ends after %d bytes is continued or undone",
  async (count) => {
    const file = new AppendFile(path, true, true);
    const pieces = ["one", "", "two", "six"].map(bytes);
    const writevSync = (descriptor: number): number =>
      realFs.writeSync(descriptor, Buffer.concat(pieces), 0, count);
    await withFs({ writevSync }, () => file.append(pieces));
    await withFs({ writevSync, writeSync: failToWrite }, () => {
      expect(() => file.append(pieces)).toThrow("No space left on device");
    });
    expect([file.sizeBytes, readFileSync(path, "utf8")]).toEqual([9, "onetwosix"]);
    file.close();
  },
);

test.each([true, false])(
  "syncedBytes counts only bytes appended before the sync started (durable: %p)",
  async (isDurable) => {
    const file = new AppendFile(path, false, isDurable);
    file.append([bytes("one")]);
    expect(file.syncedBytes).toBe(0);
    const sync = synced(file);
    file.append([bytes("two")]);
    expect(await sync).toBeUndefined();
    expect(file.syncedBytes).toBe(3);
    file.syncNow();
    expect(file.syncedBytes).toBe(6);
    file.close();
  },
);

test("a failed append leaves the file unchanged", () => {
  symlinkSync("/dev/full", path);
  const file = new AppendFile(path, false, true);
  expect(() => file.append([bytes("much")])).toThrow("No space left on device");
  expect(file.sizeBytes).toBe(0);
  file.close();
});

test.each([true, false])("syncWithin blocks until the sync completes (durable: %p)", (isDurable) => {
  const file = new AppendFile(path, false, isDurable);
  file.append([bytes("one")]);
  const problems: (DiskError | undefined)[] = [];
  file.syncWithin(60_000, (problem) => problems.push(problem));
  expect([problems, file.syncedBytes, file.isSyncing]).toEqual([[undefined], 3, false]);
  file.close();
});

test.if(process.platform === "linux")(
  "syncWithin stops blocking when the sync exceeds its time limit",
  async () => {
    const file = new AppendFile(path, false, true);
    file.append([new Uint8Array(50_000_000)]);
    const sync = new Promise((done) => file.syncWithin(0, done));
    expect([file.syncedBytes, file.isSyncing]).toEqual([0, true]);
    file.append([bytes("late")]);
    expect(await sync).toBeUndefined();
    expect([file.syncedBytes, file.isSyncing]).toEqual([50_000_000, false]);
    file.close();
  },
);

test("a file that is closed during two syncs is released after the last sync", async () => {
  const file = new AppendFile(path, false, true);
  file.append([bytes("x".repeat(100_000))]);
  const first = synced(file);
  const second = synced(file);
  file.close();
  expect([await first, await second]).toEqual([undefined, undefined]);
  expect(file.isSyncing).toBe(false);
  await eventually(() => filesOpenIn(directory) === 0);
});

test("an idle file is released as soon as its fault domain aborts", () => {
  const domain = new FaultDomain(() => {});
  domain.within(() => new AppendFile(path, false, true));
  expect(filesOpenIn(directory)).toBe(1);
  domain.abort();
  expect(filesOpenIn(directory)).toBe(0);
});

test("a file is released if it is closed, or its fault domain aborts, during a sync", async () => {
  const domain = new FaultDomain(() => {});
  const files = domain.within(() => [1, 2].map((n) => new AppendFile(path + n, false, true)));
  for (const file of files) {
    file.append([bytes("x".repeat(100_000))]);
    file.sync(() => {});
  }
  files[0]!.close();
  domain.abort();
  await eventually(() => filesOpenIn(directory) === 0);
});

test("a file closed during many syncs stays open until the last has completed", async () => {
  const file = new AppendFile(path, false, true);
  const syncs = Array.from({ length: 20 }, () => {
    file.append([bytes("x".repeat(1000))]);
    return synced(file);
  });
  file.close();
  expect((await Promise.all(syncs)).filter((problem) => problem !== undefined)).toEqual([]);
  expect(file.syncedBytes).toBe(20_000);
  await eventually(() => filesOpenIn(directory) === 0);
});
