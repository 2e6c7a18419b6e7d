// Tests Journal, a side file that stores the latest content of a small, frequently changed main file. The
// journal has a single record, which each write replaces. A fault domain owns the timers, sockets and files
// of one node, and closes them when the node crashes.
import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskError } from "../../../src/io/disk.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";
import { runBlocking } from "../../../src/io/files/sync-steps.ts";
import { Journal, journalOf, readJournal } from "../../../src/io/journal.ts";
import { filesOpenIn } from "../../support/system/open-files.ts";

let directory: string;
let path: string;
let journal: Journal;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "slotmesh-journal-"));
  path = join(directory, "file");
  journal = new Journal(path);
});
afterEach(() => {
  journal.abort();
  rmSync(directory, { recursive: true });
});

test("the latest record is valid only for the main file content that it was written for", () => {
  expect(readJournal(path, "old")).toBeUndefined();
  for (const text of [
    "new",
    "a longer text, ä",
    "short",
    "",
    "€".repeat(70),
    "x".repeat(5000),
    "😀",
    "new",
  ]) {
    journal.write(text, "old");
    expect(readJournal(path, "old")).toBe(text);
    expect(readJournal(path, text)).toBeUndefined();
    expect(readJournal(path, "")).toBeUndefined();
  }
});

test("clear() invalidates the record", () => {
  journal.write("new", "old");
  runBlocking(journal.clearSteps(false));
  expect(readJournal(path, "old")).toBeUndefined();
  journal.write("newer", "old");
  expect(readJournal(path, "old")).toBe("newer");
});

test("a record that is truncated or corrupted at any byte is ignored", () => {
  const text = "some lines\nof text\n";
  journal.write(text, "old");
  const whole = readFileSync(journalOf(path));
  for (let length = 0; length < whole.length; length++) {
    writeFileSync(journalOf(path), whole);
    truncateSync(journalOf(path), length);
    expect(readJournal(path, "old")).toBeUndefined();
  }
  for (let at = 0; at < whole.length; at++) {
    const torn = Buffer.from(whole);
    torn[at]! ^= 1;
    writeFileSync(journalOf(path), torn);
    expect(readJournal(path, "old")).toBeUndefined();
  }
});

test("a failed write throws DiskError", () => {
  mkdirSync(journalOf(path));
  expect(() => journal.write("new", "old")).toThrow(DiskError);
});

test("a journal is closed when its fault domain fails, and deleted by remove()", () => {
  const domain = new FaultDomain(() => {});
  const owned = domain.within(() => new Journal(path));
  owned.write("new", "old");
  expect(filesOpenIn(directory)).toBe(1);
  domain.fail(new Error("a fault"));
  expect(filesOpenIn(directory)).toBe(0);
  expect(readJournal(path, "old")).toBe("new");
  owned.remove();
  expect(existsSync(journalOf(path))).toBe(false);
});
