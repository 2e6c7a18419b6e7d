// Tests the helper that runs the `console` code blocks in the documentation: how it parses a block, and how
// it compares the expected output with the actual output.
import { expect, test } from "bun:test";
import { matchesOutput, parseSteps } from "../../support/install/transcript.ts";

test("a block is split into commands, prompt input and output", () => {
  const lines = [
    "$ for x in 1; do",
    ">   echo \\",
    "> done",
    ">>> out",
    "$ redis-cli \\",
    "  -c",
    "127.0.0.1:8001> ping",
    "PONG",
  ];
  expect(parseSteps(["```sh", "$ ignored", "```", "```console", ...lines, "```"].join("\n"))).toEqual([
    { command: "for x in 1; do\n  echo \\\ndone", input: [], output: [">>> out", ""] },
    { command: "redis-cli \\\n  -c", input: ["ping"], output: ["PONG", ""] },
  ]);
});

test.each([
  [["a", "...", "d"], "a\nb\nc\nd\n", true],
  [["a", "...", "b"], "a\nb\n", true],
  [["8001   17 master slots", "ready in 0.5 s"], "8001 4711 master slots\nready in 12 s\n", true],
  [[], "an error\n", false],
  [["a"], "a\nb\n", false],
  [["b"], "a\nb\n", false],
  [["a.c"], "abc\n", false],
  [["...", "b", "...", "a"], "a\nb\n", false],
  [["Moved 10 slots in 1 s."], "Moved 11 slots in 1 s.\n", false],
])("%j against %j is %p", (expected, actual, matches) => {
  expect(matchesOutput(expected, actual)).toBe(matches);
});
