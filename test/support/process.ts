// Child processes for tests. Captures their output, waits for expected output or for exit, and kills them
// when the test process exits.
import { atExit, type Scope } from "./cleanup.ts";
import { DEFAULT_WAIT_MS, eventually } from "./eventually.ts";
import { TEST_TIMEOUT_MS } from "./timeouts.ts";

export interface ExitResult {
  /** Exit code, or 128 + n if signal n terminated the process, as in a shell. */
  readonly code: number;
  readonly output: string;
}

export interface SpawnOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Contents of standard input, or "open" to keep a pipe open for `writeInput`. */
  readonly stdin?: string | Uint8Array | "open";
  /** Starts the child in its own process group. Signals then reach the whole group, like Ctrl-C. */
  readonly group?: boolean;
}

/**
 * Command prefix that makes the kernel kill the child when its parent dies. Empty if `setpriv` is not
 * installed. Normal cleanup is not enough: `bun test` can exit without running exit handlers, and a failed
 * test may not have stopped its processes.
 */
const KILL_WITH_PARENT = Bun.which("setpriv") === null ? [] : ["setpriv", "--pdeathsig", "KILL", "--"];

/**
 * Delay before `stop` sends SIGKILL. On shutdown, a master may wait ten seconds for its replicas, and saving
 * is slow on a busy machine.
 */
const GRACE_MS = 20_000;
/** Maximum wait for the remaining output after exit. A grandchild process may keep the pipe open. */
const LAST_OUTPUT_MS = 3000;
/** Output can follow three process starts in sequence: npm, a supervisor and its nodes. */
const OUTPUT_WAIT_MS = 3 * DEFAULT_WAIT_MS;

export class Child {
  /** Standard output and standard error, interleaved in arrival order. */
  output = "";
  readonly stdout: Promise<string>;
  readonly stderr: Promise<string>;
  readonly exited: Promise<ExitResult>;

  readonly #child: Bun.Subprocess<"ignore" | "pipe" | Uint8Array, "pipe", "pipe">;
  readonly #removeExitHandler: () => void;
  readonly #target: number;

  constructor(
    readonly command: readonly string[],
    options: SpawnOptions = {},
  ) {
    this.#child = Bun.spawn([...KILL_WITH_PARENT, ...command], {
      stdin: standardInput(options.stdin),
      stdout: "pipe",
      stderr: "pipe",
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
      env: { ...process.env, ...options.env },
      detached: options.group === true,
    });
    this.#target = options.group === true ? -this.#child.pid : this.#child.pid;
    this.stdout = this.#collect(this.#child.stdout);
    this.stderr = this.#collect(this.#child.stderr);
    this.#removeExitHandler = atExit(() => this.kill("SIGKILL"));
    this.exited = this.#end();
  }

  get pid(): number {
    return this.#child.pid;
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  kill(signal: NodeJS.Signals): void {
    if (this.isRunning) process.kill(this.#target, signal);
  }

  /**
   * Waits until the output contains `text` at or after index `from`. Throws with the output if the process
   * exits first.
   */
  async waitForOutput(text: string | RegExp, timeoutMs = OUTPUT_WAIT_MS, from = 0): Promise<void> {
    const found = (): boolean =>
      typeof text === "string" ? this.output.includes(text, from) : text.test(this.output.slice(from));
    await eventually(() => found() || !this.isRunning, timeoutMs, `'${text}' in the output`).catch(
      (error: Error) => {
        throw new Error(`${error.message}:\n${this.output}`);
      },
    );
    if (found()) return;
    const { code, output } = await this.exited;
    if (!found())
      throw new Error(`${this.command.join(" ")} exited with ${code} before printing '${text}':\n${output}`);
  }

  /** Writes to the child's standard input. Requires `stdin: "open"`. */
  writeInput(text: string): void {
    const input: unknown = this.#child.stdin;
    if (typeof input !== "object" || input === null || !("write" in input))
      throw new Error(`${this.command.join(" ")} was started without an open standard input`);
    const sink = input as Bun.FileSink;
    void sink.write(text);
    void sink.flush();
  }

  /** Sends `signal` and waits for the process to exit. Sends SIGKILL after `GRACE_MS`. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<ExitResult> {
    this.kill(signal);
    this.kill("SIGCONT"); // a suspended process would not handle the signal
    const killTimer = setTimeout(() => this.kill("SIGKILL"), GRACE_MS);
    const ended = await this.exited;
    clearTimeout(killTimer);
    return ended;
  }

  async #collect(stream: ReadableStream<Uint8Array>): Promise<string> {
    const decoder = new TextDecoder();
    let all = "";
    for await (const chunk of stream) {
      const text = decoder.decode(chunk, { stream: true });
      all += text;
      this.output += text;
    }
    return all;
  }

  async #end(): Promise<ExitResult> {
    await this.#child.exited;
    this.#removeExitHandler();
    await Promise.race([Promise.all([this.stdout, this.stderr]), Bun.sleep(LAST_OUTPUT_MS)]);
    const { exitCode, signalCode } = this.#child;
    return { code: exitCode ?? 128 + signalNumber(signalCode), output: this.output };
  }
}

function standardInput(stdin: SpawnOptions["stdin"]): "ignore" | "pipe" | Uint8Array {
  if (stdin === undefined) return "ignore";
  if (stdin === "open") return "pipe";
  return typeof stdin === "string" ? Buffer.from(stdin) : stdin;
}

const SIGNALS: Readonly<Record<string, number>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGABRT: 6,
  SIGKILL: 9,
  SIGSEGV: 11,
  SIGTERM: 15,
};

function signalNumber(signal: string | number | null): number {
  if (typeof signal === "number") return signal;
  return signal === null ? 0 : (SIGNALS[signal] ?? 127);
}

/** Starts a process that is stopped when the cleanup scope (see cleanup.ts) closes. */
export function spawn(scope: Scope, command: readonly string[], options: SpawnOptions = {}): Child {
  const child = new Child(command, options);
  scope.defer(async () => {
    await child.stop();
  });
  return child;
}

/** Runs a process to completion. Kills it after `timeoutMs`, and then says so in the output. */
export async function run(
  command: readonly string[],
  options: SpawnOptions = {},
  timeoutMs = TEST_TIMEOUT_MS * 0.75,
): Promise<ExitResult & { stdout: string }> {
  const child = new Child(command, options);
  const limit = setTimeout(() => {
    child.output += `\n[killed after ${timeoutMs} ms]\n`;
    child.kill("SIGKILL");
  }, timeoutMs);
  const ended = await child.exited;
  clearTimeout(limit);
  return { ...ended, stdout: await child.stdout };
}
