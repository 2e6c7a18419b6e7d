// Tests NodesFile, which saves nodes.conf. `replace` rewrites the file atomically. `writeJournal` is faster:
// it writes the new text as a single record to a journal file next to nodes.conf.
import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  type PathLike,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskError } from "../../../../src/io/disk.ts";
import { journalOf } from "../../../../src/io/journal.ts";
import { NodesFile } from "../../../../src/server/cluster/nodes-file.ts";
import { eventually } from "../../../support/eventually.ts";
import { realFs, watchingSyncs, withFs } from "../../../support/persistence/file-systems.ts";

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "slotmesh-nodes-file-"));
  path = join(directory, "nodes.conf");
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Reads the saved state as a new process would after kill -9. */
const readAfterCrash = (): { text: string; isBehind: boolean } => {
  const file = new NodesFile(path, false);
  return { text: file.read(), isBehind: file.isBehind };
};

test("a new process reads the latest journal record until the file is replaced", () => {
  const file = new NodesFile(path, false);
  expect(file.read()).toBe("");
  file.replace("one\n");
  file.writeJournal("two\n");
  file.writeJournal("three\n");
  expect(readFileSync(path, "utf8")).toBe("one\n");
  expect(readAfterCrash()).toEqual({ text: "three\n", isBehind: true });
  file.replace("four\n");
  expect(readAfterCrash()).toEqual({ text: "four\n", isBehind: false });
  file.close();
  expect(existsSync(journalOf(path))).toBe(false);
});

test("replacing the file with its previous content invalidates the journal", () => {
  const file = new NodesFile(path, false);
  file.replace("one\n");
  file.writeJournal("two\n");
  file.replace("one\n");
  expect(readAfterCrash()).toEqual({ text: "one\n", isBehind: false });
  file.close();
});

test("a cleared journal is synced, so that a power failure cannot bring its record back", async () => {
  const file = new NodesFile(path, true);
  file.replace("one\n");
  file.writeJournal("two\n");
  let journalOnDisk = readFileSync(journalOf(path)); // Assume that the kernel has written the record to disk.
  const calls = watchingSyncs((name) => {
    if (name.endsWith(".journal")) journalOnDisk = readFileSync(name);
  });
  await withFs(calls, () => file.replace("one\n"));
  file.close();
  writeFileSync(journalOf(path), journalOnDisk);
  expect(readAfterCrash()).toEqual({ text: "one\n", isBehind: false });
});

test("replacing the file invalidates a journal left by another process", () => {
  const before = new NodesFile(path, false);
  before.replace("one\n");
  before.writeJournal("two\n");
  const file = new NodesFile(path, false);
  expect(file.read()).toBe("two\n");
  file.replace("two\n");
  file.replace("one\n");
  expect(readAfterCrash()).toEqual({ text: "one\n", isBehind: false });
  file.close();
  before.close();
});

test("the journal is ignored if an operator has edited or removed the file", () => {
  const file = new NodesFile(path, false);
  file.replace("one\n");
  file.writeJournal("two\n");
  file.close();
  writeFileSync(path, "by hand\n");
  expect(readAfterCrash().text).toBe("by hand\n");
  rmSync(path);
  expect(readAfterCrash().text).toBe("");
});

test("the file is replaced if the journal cannot be written", () => {
  const file = new NodesFile(path, false);
  file.replace("one\n");
  symlinkSync("/dev/full", journalOf(path));
  file.writeJournal("two\n");
  expect(file.isBehind).toBe(false);
  expect(readFileSync(path, "utf8")).toBe("two\n");
  expect(readAfterCrash()).toEqual({ text: "two\n", isBehind: false });
  file.writeJournal("three\n");
  expect(readAfterCrash()).toEqual({ text: "three\n", isBehind: true });
  file.close();
});

test("unchanged text is not written again", () => {
  const file = new NodesFile(path, false);
  file.replace("one\n");
  file.writeJournal("one\n");
  expect([file.isBehind, existsSync(journalOf(path))]).toEqual([false, false]);
  file.writeJournal("two\n");
  rmSync(journalOf(path));
  file.writeJournal("two\n");
  expect(existsSync(journalOf(path))).toBe(false);
  file.replace("three\n");
  file.writeJournal("two\n");
  expect(file.isBehind).toBe(true);
  file.close();
});

test("text that could not be saved is written by the next attempt", () => {
  const file = new NodesFile(path, false);
  file.replace("one\n");
  symlinkSync("/dev/full", journalOf(path));
  const blockingPath = `${path}.tmp-${process.pid}`;
  mkdirSync(blockingPath);
  expect(() => file.writeJournal("two\n")).toThrow(DiskError);
  expect(() => file.writeJournal("two\n")).toThrow(DiskError);
  expect(() => file.replace("two\n")).toThrow(DiskError);
  expect(readFileSync(path, "utf8")).toBe("one\n");
  rmSync(blockingPath, { recursive: true });
  file.writeJournal("two\n");
  expect(readAfterCrash().text).toBe("two\n");
  file.close();
});

/**
 * Runs `code` in a child process, in which the variable `file` is a NodesFile. Returns the child's stdout.
 * The child kills itself with SIGKILL at the end.
 */
function inChild(code: string, wrapper: readonly string[], isDurable = false): string {
  const module = new URL("../../../../src/server/cluster/nodes-file.ts", import.meta.url).pathname;
  const script = `
    const { chmodSync } = await import("node:fs");
    const { NodesFile } = await import(${JSON.stringify(module)});
    const file = new NodesFile(${JSON.stringify(path)}, ${isDurable});
    const attempt = (run) => {
      try {
        run();
      } catch (error) {
        process.stdout.write(error.constructor.name);
      }
    };
    ${code}
    process.kill(process.pid, "SIGKILL");`;
  return Bun.spawnSync([...wrapper, process.execPath, "-e", script]).stdout.toString();
}

test("the previous journal record stays valid if neither the journal nor the file can be written", () => {
  const [journaled, longer] = ["two\n".repeat(900), "three\n".repeat(900)];
  const code = `
    file.replace("one\\n");
    file.writeJournal(${JSON.stringify(journaled)});
    attempt(() => file.writeJournal(${JSON.stringify(longer)}));`;
  // Limit files to 4 KiB: the first record fits, and the second is truncated.
  const output = inChild(code, ["bash", "-c", 'trap "" XFSZ; ulimit -f 4; exec "$@"', "bash"]);
  expect(output).toBe("DiskError");
  expect(readAfterCrash()).toEqual({ text: journaled, isBehind: true });
});

test("a journal record is read back after a replacement failed because the directory could not be synced", () => {
  const code = `
    const directory = ${JSON.stringify(directory)};
    file.replace("one\\n");
    chmodSync(directory, 0o300); // writable, but cannot be opened for fsync
    attempt(() => file.replace("two\\n"));
    chmodSync(directory, 0o700);
    file.writeJournal("three\\n");`;
  // Root can open the directory regardless of its mode, unless these capabilities are dropped.
  const dropCapabilities = ["setpriv", "--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all"];
  const output = inChild(code, process.getuid!() === 0 ? dropCapabilities : [], true);
  expect(output).toBe("DiskError");
  expect(readFileSync(path, "utf8")).toBe("one\n");
  expect(readAfterCrash()).toEqual({ text: "three\n", isBehind: true });
});

test("replacing the file is due one second after the first journal write, regardless of the last replacement", () => {
  let nowMs = 100_000;
  const file = new NodesFile(path, false, () => nowMs);
  expect(file.isDue).toBe(true);
  file.replace("one\n");
  expect(file.isDue).toBe(false);
  nowMs += 5000;
  expect(file.isDue).toBe(true);
  file.writeJournal("two\n");
  expect(file.isDue).toBe(false);
  nowMs += 999;
  file.writeJournal("three\n"); // Further writes do not extend the delay.
  expect(file.isDue).toBe(false);
  nowMs += 1;
  expect(file.isDue).toBe(true);
  file.close();
});

test("preparing the journal leaves the saved text unchanged, even if it fails", () => {
  const file = new NodesFile(path, false);
  file.replace("one\n");
  file.prepare();
  expect(readAfterCrash()).toEqual({ text: "one\n", isBehind: false });
  file.writeJournal("two\n");
  expect(readAfterCrash()).toEqual({ text: "two\n", isBehind: true });
  file.replace("three\n");
  file.close();
  expect(existsSync(journalOf(path))).toBe(false);
  mkdirSync(journalOf(path));
  expect(() => new NodesFile(path, false).prepare()).toThrow(DiskError);
  expect(readFileSync(path, "utf8")).toBe("three\n");
});

test("a journal record that is written during a background replacement is valid at every step", async () => {
  const file = new NodesFile(path, true);
  file.replace("old");
  const seen = new Set<string>();
  const renameSync = (from: PathLike, to: PathLike): void => {
    seen.add(readAfterCrash().text);
    realFs.renameSync(from, to);
    seen.add(readAfterCrash().text);
  };
  await withFs({ renameSync }, async () => {
    file.replaceLater("newer", (error) => seen.add(error.message));
    file.writeJournal("old");
    await eventually(() => readFileSync(path, "utf8") === "newer");
  });
  expect([[...seen], file.isBehind]).toEqual([["old"], true]);
  file.close();
});

test("a blocking replacement supersedes one in the background", async () => {
  const file = new NodesFile(path, true);
  let resume: (() => void) | undefined;
  const fsync = (_: number, done: (error: null) => void): void => void (resume = () => done(null));
  await withFs({ fsync: fsync as typeof realFs.fsync }, () => file.replaceLater("older", () => {}));
  expect(file.isBehind).toBe(true);
  file.replace("newer");
  resume!();
  expect([readAfterCrash().text, file.isBehind]).toEqual(["newer", false]);
  file.close();
});
