// Tests the file system helpers. A path counts as missing only if it does not exist. Any other failure to
// check the path is an error.
import { afterAll, expect, test } from "bun:test";
import { mkdirSync, symlinkSync, unlink, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DiskError, exists, listDirectory, removeDirectory, removeLarge } from "../../../src/io/disk.ts";
import { Scope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = new Scope();
afterAll(() => scope.close());

test("exists and listDirectory handle existing and missing paths", () => {
  const dir = tempDir(scope);
  writeFileSync(join(dir, "file"), "");
  mkdirSync(join(dir, "inner"));
  symlinkSync("nothing", join(dir, "dangling"));
  expect(["file", "inner", "absent", "dangling"].map((name) => exists(join(dir, name)))).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect(listDirectory(join(dir, "absent"))).toEqual([]);
  expect(listDirectory(dir)).toEqual(["dangling", "file", "inner"]);
});

test("removeDirectory succeeds while another thread deletes files in the directory", () => {
  for (let round = 0; round < 50; round++) {
    const dir = join(tempDir(scope), "dir");
    mkdirSync(dir);
    const files = Array.from({ length: 100 }, (_, i) => join(dir, String(i)));
    for (const file of files) writeFileSync(file, "");
    for (const file of files) unlink(file, () => {});
    removeDirectory(dir);
    expect(exists(dir)).toBe(false);
  }
});

test("an inaccessible path throws instead of counting as missing", () => {
  const dir = tempDir(scope);
  symlinkSync("loop", join(dir, "loop"));
  writeFileSync(join(dir, "file"), "");
  for (const [path, reason] of [
    ["loop", "Too many levels of symbolic links"],
    ["loop/inner", "Too many levels of symbolic links"],
    ["file/inner", "Not a directory"],
    ["x".repeat(300), "File name too long"],
  ] as const) {
    expect(() => exists(join(dir, path))).toThrow(new DiskError(join(dir, path), reason));
    expect(() => listDirectory(join(dir, path))).toThrow(reason);
  }
});

test("removeLarge deletes a named pipe without blocking, and ignores a missing file", async () => {
  const dir = tempDir(scope);
  await run(["mkfifo", join(dir, "pipe")]);
  removeLarge(join(dir, "pipe"));
  removeLarge(join(dir, "absent"));
  expect(listDirectory(dir)).toEqual([]);
});
