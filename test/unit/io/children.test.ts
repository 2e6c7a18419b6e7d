import { expect, test } from "bun:test";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startScript } from "../../../src/io/children.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/** Creates an executable file with this content and returns its path. */
function script(text: string): string {
  const path = join(tempDir(scope), "script");
  writeFileSync(path, text);
  chmodSync(path, 0o755);
  return path;
}

const ending = (command: readonly string[]): Promise<unknown> =>
  new Promise((resolve) => void startScript(command, resolve));

test("how a script ended is told", async () => {
  expect(await ending([script('#!/bin/sh\nexit "$1"\n'), "3"])).toEqual({ code: 3, signal: 0 });
  expect(await ending([script("#!/bin/sh\nkill -9 $$\n")])).toEqual({ code: 0, signal: 9 });
});

test("one that cannot be started ends with code 2, whatever the reason", async () => {
  const unstarted = { code: 2, signal: 0 };
  expect(await ending(["/nosuch"])).toEqual(unstarted);
  expect(await ending([script("echo no first line that names a shell\n")])).toEqual(unstarted);
  expect(await ending([script("")])).toEqual(unstarted);
  expect(await ending(["/bin/true", "a\0b"])).toEqual(unstarted);
  expect(await ending(["/bin/true", "a".repeat(200_000)])).toEqual(unstarted);
});

test("a slotmesh that a script starts does not end with the standard input it has not got", async () => {
  process.env["SLOTMESH_TETHERED"] = "1"; // as in a sentinel started by `slotmesh cluster`
  try {
    expect(await ending([script('#!/bin/sh\nexit "${SLOTMESH_TETHERED:-0}"\n')])).toEqual({
      code: 0,
      signal: 0,
    });
  } finally {
    delete process.env["SLOTMESH_TETHERED"];
  }
});
