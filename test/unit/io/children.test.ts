// Tests `startScript`, which runs an external script as a child process and reports how the script exited.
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

const exitOf = (command: readonly string[]): Promise<unknown> =>
  new Promise((resolve) => void startScript(command, resolve));

test("a script's exit code and signal are reported", async () => {
  expect(await exitOf([script('#!/bin/sh\nexit "$1"\n'), "3"])).toEqual({ code: 3, signal: 0 });
  expect(await exitOf([script("#!/bin/sh\nkill -9 $$\n")])).toEqual({ code: 0, signal: 9 });
});

test("a script that cannot be started reports exit code 2, whatever the reason", async () => {
  const unstarted = { code: 2, signal: 0 };
  expect(await exitOf(["/nosuch"])).toEqual(unstarted);
  expect(await exitOf([script("echo no first line that names a shell\n")])).toEqual(unstarted);
  expect(await exitOf([script("")])).toEqual(unstarted);
  expect(await exitOf(["/bin/true", "a\0b"])).toEqual(unstarted);
  expect(await exitOf(["/bin/true", "a".repeat(200_000)])).toEqual(unstarted);
});

test("a script does not inherit SLOTMESH_TETHERED, which makes a slotmesh process exit when its stdin closes", async () => {
  process.env["SLOTMESH_TETHERED"] = "1"; // as in a sentinel started by `slotmesh cluster`
  try {
    expect(await exitOf([script('#!/bin/sh\nexit "${SLOTMESH_TETHERED:-0}"\n')])).toEqual({
      code: 0,
      signal: 0,
    });
  } finally {
    delete process.env["SLOTMESH_TETHERED"];
  }
});
