// Tests NewFile, which writes a file under a temporary name and then renames it over the target. A fault
// domain owns the timers, sockets and files of one node, and closes them when the node crashes.
import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import type * as live from "node:fs";
import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskError, replaceFile } from "../../../src/io/disk.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";
import { NewFile } from "../../../src/io/new-file.ts";
import { eventually } from "../../support/eventually.ts";
import { realFs as fs, withFs } from "../../support/persistence/file-systems.ts";
import { filesOpenIn } from "../../support/system/open-files.ts";

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "slotmesh-new-file-"));
  path = join(directory, "file");
});
afterEach(() => rmSync(directory, { recursive: true }));

test("a device file is never replaced", () => {
  symlinkSync("/dev/null", path);
  expect(() => new NewFile(path, false)).toThrow("Not a regular file");
  expect(() => replaceFile(path, "text")).toThrow("Not a regular file");
  expect(readdirSync(directory)).toEqual(["file"]);
  expect(statSync(path).isCharacterDevice()).toBe(true);
});

test("a symbolic link is kept, and its target is created or replaced", () => {
  mkdirSync(join(directory, "elsewhere"));
  symlinkSync("elsewhere/file", path);
  for (const text of ["first", "second"]) {
    const file = new NewFile(path, false);
    file.write(Buffer.from(text));
    file.finish();
    expect(readFileSync(join(directory, "elsewhere/file"), "utf8")).toBe(text);
    replaceFile(path, `${text} again`);
    expect(readFileSync(join(directory, "elsewhere/file"), "utf8")).toBe(`${text} again`);
    expect(lstatSync(path).isSymbolicLink()).toBe(true);
    expect(readdirSync(directory).toSorted()).toEqual(["elsewhere", "file"]);
  }
});

/** Writes chunks of sizes below and above the write buffer's size. Returns the expected content. */
function fill(file: NewFile): Buffer {
  const pieces = [1, 1000, 262_143, 262_144, 262_145, 3, 700_000, 5].map((length, i) =>
    Uint8Array.from({ length }, (_, at) => (at * 31 + i) & 255),
  );
  for (const piece of pieces) {
    const reused = piece.slice();
    file.write(reused);
    reused.fill(0); // the caller may reuse the buffer after write()
  }
  return Buffer.concat(pieces);
}

const later = (file: NewFile): Promise<DiskError | undefined> =>
  new Promise((done) => file.finishLater(done));

describe.each([true, false])("a NewFile (durable: %p)", (isDurable) => {
  test("replaces the old file only on finish()", () => {
    writeFileSync(path, "old");
    const file = new NewFile(path, isDurable);
    const all = fill(file);
    expect(file.sizeBytes).toBe(all.length);
    expect(readFileSync(path, "utf8")).toBe("old");
    file.finish();
    expect(readFileSync(path).equals(all)).toBe(true);
    expect(readdirSync(directory)).toEqual(["file"]);
  });

  test("replaces the old file on finishLater()", async () => {
    writeFileSync(path, "old");
    const file = new NewFile(path, isDurable);
    const all = fill(file);
    expect(await later(file)).toBeUndefined();
    expect(readFileSync(path).equals(all)).toBe(true);
    expect(readdirSync(directory)).toEqual(["file"]);
  });

  test("is complete after background syncs during writing", async () => {
    const file = new NewFile(path, isDurable);
    const piece = new Uint8Array(1 << 20).fill(7);
    for (let i = 0; i < 40; i++) {
      file.write(piece);
      file.syncAhead();
    }
    expect(await later(file)).toBeUndefined();
    expect(readFileSync(path).length).toBe(40 << 20);
  });

  test("leaves only the old file when abandoned", () => {
    writeFileSync(path, "old");
    const file = new NewFile(path, isDurable);
    fill(file);
    file.abandon();
    expect(readdirSync(directory)).toEqual(["file"]);
    expect(readFileSync(path, "utf8")).toBe("old");
  });

  test("does not call the completion callback when abandoned during its final sync", async () => {
    const file = new NewFile(path, isDurable);
    fill(file);
    let callbackCount = 0;
    if (isDurable) file.finishLater(() => callbackCount++);
    file.abandon();
    const other = new NewFile(join(directory, "other"), true);
    expect(await later(other)).toBeUndefined();
    expect(callbackCount).toBe(0);
    expect(readdirSync(directory)).toEqual(["other"]);
  });

  test.each([false, true])(
    "is abandoned when its fault domain fails (while finishing: %p)",
    async (isFinishing) => {
      writeFileSync(path, "old");
      const domain = new FaultDomain(() => {});
      let callbackCount = 0;
      const file = domain.within(() => {
        const begun = new NewFile(path, isDurable);
        fill(begun);
        if (isFinishing && isDurable) begun.finishLater(() => callbackCount++);
        return begun;
      });
      expect(filesOpenIn(directory)).toBe(1);
      domain.fail("why");
      expect(readdirSync(directory)).toEqual(["file"]);
      await eventually(() => filesOpenIn(directory) === 0, "the file is closed");
      writeFileSync(`${path}.tmp-${process.pid}`, "of the next");
      file.abandon();
      expect(readdirSync(directory).length).toBe(2);
      expect(readFileSync(path, "utf8")).toBe("old");
      expect(callbackCount).toBe(0);
    },
  );

  test("is not affected by its fault domain once finished", async () => {
    const domain = new FaultDomain(() => {});
    const file = domain.within(() => new NewFile(path, isDurable));
    const all = fill(file);
    expect(await domain.within(() => later(file))).toBeUndefined();
    writeFileSync(`${path}.tmp-${process.pid}`, "of the next");
    domain.fail("why");
    expect(readFileSync(path).equals(all)).toBe(true);
    expect(readdirSync(directory).length).toBe(2);
    await eventually(() => filesOpenIn(directory) === 0, "the file is closed");
  });

  test("reports a failed rename as a DiskError", async () => {
    mkdirSync(join(path, "x"), { recursive: true });
    const first = new NewFile(path, isDurable);
    expect(() => first.finish()).toThrow(DiskError);
    first.abandon();
    const second = new NewFile(path, isDurable);
    const problem = await later(second);
    expect(problem).toBeInstanceOf(DiskError);
    expect(problem!.path).toBe(path);
    second.abandon();
    expect(readdirSync(directory)).toEqual(["file"]);
  });
});

test("finishing syncs the file, renames it and then syncs the directory", async () => {
  const calls: string[] = [];
  const note = (file: number): void =>
    void calls.push(fs.fstatSync(file).isDirectory() ? "sync of the directory" : "sync");
  const changed = {
    fsyncSync: (file: number) => (note(file), fs.fsyncSync(file)),
    fsync: ((file, done) => (note(file), fs.fsync(file, done))) as typeof live.fsync,
    renameSync: ((from, to) => (calls.push("name"), fs.renameSync(from, to))) as typeof live.renameSync,
  };
  const ways = [
    () => new NewFile(path, true).finish(),
    () => later(new NewFile(path, true)),
    () => replaceFile(path, "text"),
  ];
  await withFs(changed, async () => {
    for (const way of ways) {
      await way();
      expect(calls.splice(0)).toEqual(["sync", "name", "sync of the directory"]);
    }
  });
});

test("a failed background sync is reported, even though the next sync would succeed", async () => {
  writeFileSync(path, "old");
  let failures = 1;
  const fsync = ((file, done) => {
    if (failures-- > 0) done(Object.assign(new Error("i/o error, fsync"), { code: "EIO" }));
    else fs.fsync(file, done);
  }) as typeof live.fsync;
  await withFs({ fsync }, async () => {
    const file = new NewFile(path, true);
    file.write(new Uint8Array(40 << 20));
    file.syncAhead();
    expect((await later(file))?.reason).toBe("Input/output error");
    file.abandon();
  });
  expect([failures < 0, readFileSync(path, "utf8")]).toEqual([true, "old"]);
});

test("a missing directory is an error", () => {
  expect(() => new NewFile(join(directory, "none", "file"), true)).toThrow(/No such file or directory/);
});
