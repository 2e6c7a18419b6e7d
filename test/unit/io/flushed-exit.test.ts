// `exitWhenFlushed` in a process whose standard output is a pipe.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const MODULE = fileURLToPath(new URL("../../../src/io/process.ts", import.meta.url));

/** Prints more than a pipe can buffer, and then a line on standard error. The timer stands for open connections. */
const SCRIPT = `
  import { exitWhenFlushed, print, printError } from ${JSON.stringify(MODULE)};
  setInterval(() => {}, 1000);
  print("x".repeat(500_000));
  for (let i = 0; i < 5000; i++) print("x".repeat(100));
  printError("printed\\n");
  exitWhenFlushed(3);`;

/** The reader starts only after the script has printed everything. */
const PIPELINE = `{ { "$0" -e "$1" 2>&3; echo "status $?" >&3; } | { read -r < "$2"; $3; } >&4; } 3>&1 | { read -r; echo > "$2"; cat; }`;

test.each([
  ["a slow reader receives all output", "wc -c", "1000000"],
  ["a closed pipe does not change the exit status", "true", ""],
])("%s", async (_, reader, expected) => {
  const gate = join(tempDir(scope), "gate");
  const shell = `mkfifo "$2"; exec 4>&1; ${PIPELINE}`;
  const { output } = await run(["bash", "-c", shell, process.execPath, SCRIPT, gate, reader]);
  expect(output).toContain("status 3\n");
  expect(output.replace("status 3", "").trim()).toBe(expected);
});
