// Runs the `console` code blocks of a documentation page in one bash process, and compares the output with
// the page. A step is one command from such a block, with its input and expected output.
//
// In a block, `$ ` starts a command. `> ` or a trailing backslash continues the command. A line with a
// redis-cli prompt is input to the command. Every other line is expected output, in which `...` stands for
// any number of lines.
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { BUS_OFFSET } from "../../../src/cluster/options.ts";
import type { Scope } from "../cleanup.ts";
import { daemonEnvironment } from "../system/daemons.ts";
import { eventually } from "../eventually.ts";
import { freePortRun } from "../ports.ts";
import { type Child, spawn } from "../process.ts";
import { ROOT } from "../servers.ts";
import { tempDir } from "../temp.ts";

export interface Step {
  readonly command: string;
  /** Lines typed at redis-cli's prompt. */
  readonly input: readonly string[];
  readonly output: readonly string[];
}

/**
 * How a step runs.
 * - `"once"`: the command must exit with 0 and print the expected output.
 * - `"poll"`: the command only reads, and is repeated until it prints the expected output.
 * - `"background"`: the command keeps running, and the step ends when it has printed the expected output.
 */
export type Mode = "once" | "poll" | "background";

const STEP_MS = 90_000;
/** How much of the end of a failed command's output the error shows. */
const SHOWN_LENGTH = 1500;
const PROMPT = /^127\.0\.0\.1:\d+> /;
const SKIP = "...";

/** Output that differs from run to run, and its replacement. */
const VARIABLE: readonly (readonly [RegExp, string])[] = [
  [/\b[\da-f]{40}\b/g, "ID"],
  [/^\d+:[A-Z] \d+ \w+ \d+ [\d:.]+/, "LOG"],
  [/(?<=^\d+ )\d+(?= (master|replica|sentinel) )|^\d+(?= \.\/redis-server )/, "PID"],
  [/\b(\d+ min )?\d+(\.\d+)? s\b/g, "TIME"],
  [/(?<= )\/\S*\/slotmesh-\w+/g, "PATH"],
];

export function parseSteps(page: string): Step[] {
  const blocks = [...page.matchAll(/^```console\n(.*?)^```$/gms)].map(([, block]) => block!);
  return blocks.flatMap((block) => {
    if (!block.startsWith("$ ")) throw new Error(`a console block must start with a command:\n${block}`);
    return block.split(/^\$ /m).slice(1).map(parseStep);
  });
}

function parseStep(text: string): Step {
  const [command] = /^(?:.*\\\n)*.*\n(?:>(?: .*)?\n)*/.exec(text)!;
  const lines = text.slice(command.length).split("\n");
  return {
    command: command.replaceAll(/^> ?/gm, "").trimEnd(),
    input: lines.filter((line) => PROMPT.test(line)).map((line) => line.replace(PROMPT, "")),
    output: lines.filter((line) => !PROMPT.test(line)),
  };
}

/**
 * Drops blank lines, and collapses column padding because it depends on the width of port numbers. Also
 * replaces the `VARIABLE` patterns with placeholders.
 */
function normalize(lines: readonly string[]): string[] {
  return lines
    .map((line) => line.trim().replaceAll(/\s+/g, " "))
    .filter((line) => line !== "")
    .map((line) => VARIABLE.reduce((text, [pattern, name]) => text.replace(pattern, name), line));
}

export function matchesOutput(expected: readonly string[], actual: string): boolean {
  const pattern = normalize(expected).map((line) =>
    line === SKIP ? "(?:.*\n)*" : `${RegExp.escape(line)}\n`,
  );
  const lines = normalize(actual.split("\n")).map((line) => `${line}\n`);
  return new RegExp(`^${pattern.join("")}$`).test(lines.join(""));
}

/**
 * A shell in a scratch copy of the repository. Its processes and files are removed when the cleanup scope
 * closes.
 */
export class Terminal {
  readonly #ports: ReadonlyMap<number, number>;
  readonly #dir: string;
  readonly #shell: Child;
  #commandCount = 0;

  /**
   * @param portRuns the ranges of consecutive ports that the page uses. Each range is replaced with free
   * ports.
   */
  static async open(
    scope: Scope,
    portRuns: readonly (readonly [first: number, count: number])[],
  ): Promise<Terminal> {
    const ports = new Map<number, number>();
    for (const [first, count] of portRuns) {
      const free = await freePortRun(count);
      for (let i = 0; i < count; i++) ports.set(first + i, free + i);
    }
    return new Terminal(scope, ports);
  }

  private constructor(scope: Scope, ports: ReadonlyMap<number, number>) {
    this.#ports = ports;
    this.#dir = tempDir(scope);
    const clone = `${this.#dir}/clone`;
    // Do not copy bun.lock. If that file exists, src/tooling/setup.ts may reinstall the packages and recompile the
    // WebAssembly modules.
    for (const part of ["LICENSE", "package.json", "src", "build/engine.wasm", "build/lua.wasm"])
      cpSync(`${ROOT}${part}`, `${clone}/${part}`, { recursive: true });
    for (const part of ["assembly", "node_modules"]) symlinkSync(`${ROOT}${part}`, `${clone}/${part}`);
    const example = "docs/operators/proxy/proxy.yml";
    mkdirSync(dirname(`${clone}/${example}`), { recursive: true });
    writeFileSync(`${clone}/${example}`, this.#mapPorts(readFileSync(`${ROOT}${example}`, "utf8")));
    const env = {
      ...daemonEnvironment(scope),
      PATH: `${dirname(process.execPath)}:${process.env["PATH"]}`,
      TMPDIR: this.#dir,
      TERM: "dumb",
      NO_COLOR: "1",
      LC_ALL: "C",
    };
    this.#shell = spawn(scope, ["bash"], { cwd: clone, env, stdin: "open" });
  }

  /** Returns the free port that replaces a port in the documentation. */
  port(documented: number): number {
    return this.#ports.get(documented)!;
  }

  async run(step: Step, mode: Mode): Promise<void> {
    const expected = step.output.map((line) => this.#mapPorts(line));
    const check = (file: string): true => {
      const actual = readFileSync(file, "utf8");
      if (matchesOutput(expected, actual)) return true;
      throw new Error(`$ ${step.command}\nexpected:\n${expected.join("\n")}\nactual:\n${actual}`);
    };
    const what = "the command prints the documented output";
    if (mode === "poll") await eventually(async () => check(await this.#execute(step, false)), STEP_MS, what);
    else if (mode === "once") check(await this.#execute(step, false));
    else {
      const file = await this.#execute(step, !step.command.endsWith("&"));
      await eventually(() => check(file), STEP_MS, what);
    }
  }

  /** Runs the command, and returns the file that receives its output. Throws if the command fails. */
  async #execute({ command, input }: Step, detach: boolean): Promise<string> {
    const base = `${this.#dir}/command-${++this.#commandCount}`;
    writeFileSync(`${base}.in`, input.map((line) => `${this.#mapPorts(line)}\n`).join(""));
    // FAKETTY makes redis-cli format replies as on a terminal. Do not set it for a command with a pipe or a
    // substitution, which needs the raw format.
    const terminal = /^redis-cli (?!.*(\||\$\())/s.test(command) ? "FAKETTY=1 " : "";
    const script = `${terminal}${this.#mapPorts(command)}${detach ? " &" : ""}`;
    this.#shell.writeInput(`{ ${script}\n} < '${base}.in' > '${base}.out' 2>&1; echo "exit $? ${base};"\n`);
    const output = (): string => (existsSync(`${base}.out`) ? readFileSync(`${base}.out`, "utf8") : "");
    try {
      // `redis-cli --cluster reshard` waits for several fsyncs per slot, so only a silent command times out.
      const hasEnded = (): boolean => this.#shell.output.includes(` ${base};`) || !this.#shell.isRunning;
      while (!hasEnded()) {
        const printed = output();
        await eventually(() => hasEnded() || output() !== printed, STEP_MS, "more output, or the end");
      }
      if (!this.#shell.output.includes(`exit 0 ${base};`)) throw new Error("the exit status is not 0");
    } catch (error) {
      throw new Error(`$ ${command}\n${String(error)}\n${output().slice(-SHOWN_LENGTH)}`, { cause: error });
    }
    return `${base}.out`;
  }

  /** Replaces the documented ports. A bus port is recognized only after `@`, because 16383 is also a slot. */
  #mapPorts(text: string): string {
    return text.replaceAll(/(@?)\b(\d{4,5})\b/g, (whole, at: string, digits: string) => {
      const offset = at === "" ? 0 : BUS_OFFSET;
      const port = this.#ports.get(Number(digits) - offset);
      return port === undefined ? whole : `${at}${port + offset}`;
    });
  }
}
