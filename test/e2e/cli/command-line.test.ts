// Tests the command-line interface: help, suggestions for mistyped words, and completion in real shells.
import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  type CommandName,
  commandEntries,
  RUNNING_CLUSTER_COMMANDS,
} from "../../../src/cli/command-line/commands.ts";
import { helpOf, overview } from "../../../src/cli/command-line/help.ts";
import { fileScope } from "../../support/cleanup.ts";
import { info } from "../../support/cluster.ts";
import { freePortRun } from "../../support/ports.ts";
import { type ExitResult, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { MAIN, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const slotmesh = (...words: string[]): Promise<ExitResult & { stdout: string }> =>
  run([process.execPath, MAIN, ...words]);

test("--help lists every command, and each command's help lists only its own options", async () => {
  const { code, stdout } = await slotmesh("--help");
  expect(code).toBe(0);
  for (const [name] of commandEntries) expect(stdout).toMatch(new RegExp(`^  ${name} +\\w`, "m"));
  const cluster = (await slotmesh("cluster", "--help")).stdout;
  expect(cluster).toContain("--sentinel-port <port>");
  expect(cluster).not.toContain("--dry-run");
  expect((await slotmesh("server", "-h")).stdout).toMatch(/^ +70 /m);
  for (const name of variants(RUNNING_CLUSTER_COMMANDS, 0))
    expect((await slotmesh("cluster", name, "--help")).stdout).toContain(`usage: slotmesh ${name} `);
});

test("the overview groups the commands, and a command's own flags precede the connection flags", () => {
  expect(overview()).toMatch(/^copy data:\n {2}backup .*\n {2}restore /m);
  expect(helpOf("status")).toMatch(/^options:\n {2}--watch .*\n {2}--json .*\n\nconnection:\n {2}--port /m);
  expect(helpOf("import")).toMatch(/--follow .*^connection:.*--source-user /ms);
  expect(helpOf("cluster")).not.toContain("connection:");
});

test.each(commandEntries.map(([name]) => name))(
  "docs/operators/command-line.md matches %s --help (regenerate it with `bun run docs`)",
  (name) => {
    const page = readFileSync(`${ROOT}docs/operators/command-line.md`, "utf8");
    expect(page).toContain(helpOf(name as CommandName));
  },
);

test("`help` is a command, with or without a topic", async () => {
  for (const [words, text] of [
    ["help", overview()],
    ["help server", helpOf("server")],
    ["--help sentinel", helpOf("sentinel")],
    ["sentinel --help", helpOf("sentinel")],
    ["run --help", helpOf("run")],
    ["help cluster drain", helpOf("drain")],
    ["chaos help", helpOf("chaos")],
  ] as const)
    expect(await slotmesh(...words.split(" "))).toMatchObject({ code: 0, stdout: text });
  expect(await slotmesh("help", "drian")).toMatchObject({
    code: 1,
    output: expect.stringContaining("'drain'?"),
  });
});

test("a flag or a file in place of the command prints the full command to use", async () => {
  expect((await slotmesh("--port=8001")).output).toContain("'slotmesh server --port=8001'");
  expect((await slotmesh("sentinel.conf")).output).toContain("'slotmesh sentinel sentinel.conf'");
});

test("server, sentinel and proxy take --flag=value", async () => {
  const cwd = tempDir(scope);
  writeFileSync(join(cwd, "sentinel.conf"), "");
  writeFileSync(join(cwd, "proxy.yml"), "pool:\n  listen: 127.0.0.1:0\n  servers:\n    - 127.0.0.1:1:1\n");
  for (const words of [
    "server --port=PORT --save=",
    "sentinel sentinel.conf --port=PORT --bind=127.0.0.1",
    "proxy --port=PORT proxy.yml",
  ]) {
    const port = await freePortRun(1);
    const child = spawn(scope, [process.execPath, MAIN, ...words.replace("PORT", String(port)).split(" ")], {
      cwd,
    });
    await child.waitForOutput(`-p ${port} `);
    await child.stop();
  }
});

test("a mistyped command gets a suggestion, and an unknown flag points to --help", async () => {
  expect(await slotmesh("clutser")).toMatchObject({
    code: 1,
    stdout: "",
    output: expect.stringContaining("did you mean 'cluster'?"),
  });
  const { code, output } = await slotmesh("drain", "8001", "--dry");
  expect([code, output]).toEqual([1, "slotmesh drain: unknown flag --dry (see slotmesh drain --help)\n"]);
});

describe("slotmesh cluster reports that it is ready", () => {
  const command = async (...more: string[]): Promise<string[]> => {
    const port = String(await freePortRun(2));
    return [process.execPath, MAIN, "cluster", "--masters", "1", "--port", port, ...more];
  };
  const ESCAPE = "\u001B[";

  test("in colour on a terminal, unless NO_COLOR is set", async () => {
    // Start from an empty environment: variables such as CI turn colours off.
    const terminal = ["env", "-i", `PATH=${process.env["PATH"]}`, "TERM=xterm"];
    for (const [more, isPlain] of [
      [[], false],
      [["NO_COLOR=1"], true],
    ] as const) {
      // Closing the terminal also stops the cluster.
      const words = (await command()).join(" ");
      const child = spawn(scope, [...terminal, ...more, "script", "-qfc", words, "/dev/null"]);
      await child.waitForOutput("Ctrl-C stops all nodes");
      expect(child.output.includes(`${ESCAPE}32mmaster`)).toBe(!isPlain);
      expect(child.output.includes(ESCAPE)).toBe(!isPlain);
      await child.stop();
    }
  });

  test("without colour in a pipe, or as one line of JSON with --json", async () => {
    const table = spawn(scope, await command(), { env: { TERM: "xterm" } });
    await table.waitForOutput("Ctrl-C stops all nodes");
    expect(table.output).not.toContain(ESCAPE);
    const child = spawn(scope, await command("--json", "--save", ""));
    await child.waitForOutput("\n");
    const { host, nodes } = JSON.parse(child.output);
    const [master, replica] = nodes;
    expect([host, nodes.length]).toEqual(["127.0.0.1", 2]);
    expect(master).toMatchObject({ role: "master", slots: [[0, 16_383]] });
    expect(replica).toMatchObject({ role: "replica", replicaOf: master.port });
    expect(Number((await info(replica.port, "server"))["process_id"])).toBe(replica.pid);
    expect((await child.stop("SIGINT")).output.split("\n")).toHaveLength(2);
  });
});

/** Scripts that print each shell's completions for `slotmesh server --maxmemory-p` and `slotmesh reb`. */
const COMPLETION_SCRIPTS = {
  bash: `
    try() { COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _slotmesh; echo "\${COMPREPLY[@]}"; }
    source "$1"; try slotmesh server --maxmemory-p; try slotmesh reb`,
  // zsh completes only in an interactive shell, so run one in a pseudo-terminal.
  zsh: `
    zmodload zsh/zpty
    zpty shell 'zsh -f -i'
    zpty -w shell "autoload -Uz compinit; compinit -D -u; source $1; echo rea''dy"
    zpty -r shell output '*ready*'
    for line in 'server --maxmemory-p' reb; do
      zpty -w -n shell "slotmesh $line"$'\\t'
      zpty -r shell output '*(policy|rebalance)*'
      print -r -- $output
      zpty -w -n shell $'\\C-U'
    done
    zpty -d shell`,
  fish: `source $argv[1]; complete -C "slotmesh server --maxmemory-p"; complete -C "slotmesh reb"`,
} as const;

describe("completion", () => {
  for (const [shell, script] of Object.entries(COMPLETION_SCRIPTS)) {
    test.skipIf(Bun.which(shell) === null)(`${shell} completes commands and directives`, async () => {
      const file = join(tempDir(scope), "completion");
      writeFileSync(file, (await slotmesh("completion", shell)).stdout);
      const name = shell === "fish" ? [] : [shell]; // bash and zsh take the first argument as $0
      const { output } = await run([shell, "-c", script, ...name, file]);
      expect(output).toContain("--maxmemory-policy");
      expect(output).toContain("rebalance");
    });
  }

  test("bash completes a program after `run --`, and none of slotmesh's flags", async () => {
    const script = `${(await slotmesh("completion", "bash")).stdout}
      try() { COMP_WORDS=(slotmesh run "$@") COMP_CWORD=$(($# + 1)); _slotmesh; echo "\${COMPREPLY[@]}"; }
      try --qui; try -- compge; try -- ls --qui`;
    expect((await run(["bash"], { stdin: script })).output).toBe("--quiet\ncompgen\n\n");
  });

  test("an unsupported shell is rejected", async () => {
    expect(await slotmesh("completion", "csh")).toMatchObject({ code: 1, stdout: "" });
  });
});
