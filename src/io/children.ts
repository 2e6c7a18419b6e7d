// Starts and controls three kinds of child process:
// - Tethered children: slotmesh processes that exit when this process exits.
// - Daemons: slotmesh processes that outlive this process.
// - External programs, such as an operator's scripts.
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import { FILE_MODE } from "./files/file-system.ts";
import { constants } from "node:os";
import type { Readable } from "node:stream";
import { soon } from "./clock.ts";
import { builtin } from "./runtime.ts";

/** How a process ended: with an exit code, by a signal, or with a spawn error (`reason`). */
export type ExitStatus =
  { readonly code: number } | { readonly signal: string } | { readonly reason: string };

/**
 * Environment variable that marks a tethered child. Its value is a JSON array of the initial messages. The
 * child's standard input is a pipe that carries later messages and closes when the parent exits.
 */
const TETHERED = "SLOTMESH_TETHERED";

/**
 * Signals that Windows cannot deliver: SIGTERM terminates a process before it can save, and SIGSTOP and
 * SIGCONT do not exist. On Windows, the parent instead writes the signal's name to the child's standard
 * input, and the child handles it with `onRelayedSignal`.
 */
const RELAYED_SIGNALS = ["SIGTERM", "SIGSTOP", "SIGCONT"] as const;
export type RelayedSignal = (typeof RELAYED_SIGNALS)[number];

const isRelayed = (text: string): text is RelayedSignal => RELAYED_SIGNALS.some((name) => name === text);

export interface Child {
  /** Undefined if the process could not be started. */
  readonly pid: number | undefined;
  /** Resolves when the process ends. Never rejects. */
  readonly ended: Promise<ExitStatus>;
  /** Sends a signal. Does nothing if the process has exited. */
  signal(name: RelayedSignal | "SIGKILL"): void;
  /** Sends a JSON-serializable message. Does nothing if the process has exited. */
  send(message: unknown): void;
}

/**
 * Spawns a process. If `spawn` throws, returns the error. Some runtimes throw errors that other runtimes emit
 * as events, for example if the file is not executable, the file is being written, or the arguments are too
 * long.
 */
export function trySpawn(
  program: string,
  args: readonly string[],
  options: SpawnOptions,
  spawn = builtin("node:child_process").spawn,
): ChildProcess | Error {
  try {
    return spawn(program, args, options);
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/** Returns this process's environment without the marker of a tethered child. */
function untethered(): NodeJS.ProcessEnv {
  const environment = { ...process.env };
  delete environment[TETHERED];
  return environment;
}

/** Returns the exit code as a shell reports it: 128 + n after signal n, 127 if not found, 126 if not executable. */
export function shellCodeOf(status: ExitStatus): number {
  if ("signal" in status) return 128 + constants.signals[status.signal as NodeJS.Signals];
  if ("code" in status) return status.code;
  return /\bENOENT\b|not found/.test(status.reason) ? 127 : 126;
}

export function exitStatusOf(child: ChildProcess | Error): Promise<ExitStatus> {
  if (child instanceof Error) return Promise.resolve({ reason: child.message });
  return new Promise((resolve) => {
    child.once("error", (error) => resolve({ reason: error.message }));
    child.once("exit", (code, signal) => resolve(signal === null ? { code: code ?? 0 } : { signal }));
  });
}

export function sendSignal({ pid }: Pick<ChildProcess, "pid">, name: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(pid, name); // on Deno, a second `child.kill` does nothing
  } catch {
    // the process has just exited
  }
}

/**
 * Starts a watchdog process that sends SIGCONT to a child when this process exits for any reason. A child
 * that is stopped by SIGSTOP cannot notice the exit of its parent by itself.
 * @returns a function that stops the watchdog
 */
function resumeOnParentExit(pid: number): () => void {
  const watch = trySpawn("sh", ["-c", 'read -r line; kill -CONT "$0"', String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  if (watch instanceof Error) return () => {};
  watch.on("error", () => {}); // the machine may have no shell
  return () => void watch.kill("SIGKILL");
}

/**
 * Starts a tethered child in its own process group, so that a Ctrl-C for this process does not reach the
 * child. Throws the system error if the log file cannot be opened.
 * @param command program and arguments
 * @param logPath file to which the child's output is appended. Default: this process's output.
 * @param onMessage receives the messages that the child sends with `sendToParent`
 * @param startMessages JSON-serializable messages that the child reads with `initialMessages`
 */
export function startChild(
  command: readonly string[],
  logPath?: string,
  onMessage?: (message: unknown) => void,
  startMessages: readonly unknown[] = [],
): Child {
  const [program = "", ...args] = command;
  const log = logPath === undefined ? undefined : openSync(logPath, "a", FILE_MODE);
  try {
    const child = trySpawn(program, args, {
      stdio: [
        "pipe",
        log ?? "inherit",
        log ?? "inherit",
        ...(onMessage === undefined ? [] : ["ipc" as const]),
      ],
      detached: true,
      windowsHide: true,
      env: { ...process.env, [TETHERED]: JSON.stringify(startMessages) },
    });
    if (child instanceof Error) {
      const ended = Promise.resolve({ reason: child.message });
      return { pid: undefined, ended, signal: () => {}, send: () => {} };
    }
    if (onMessage !== undefined) child.on("message", onMessage);
    child.stdin?.on("error", () => {}); // the child may exit during a write
    const writeLine = (line: string): void => {
      if (child.stdin?.writable === true) child.stdin.write(`${line}\n`);
    };
    let endWatch: (() => void) | undefined;
    const stopWatchdog = (): void => {
      endWatch?.();
      endWatch = undefined;
    };
    child.once("exit", stopWatchdog); // the PID may be reused soon
    return {
      pid: child.pid,
      ended: exitStatusOf(child),
      signal(name) {
        if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
        if (process.platform === "win32" && isRelayed(name)) return writeLine(name);
        if (name === "SIGSTOP") endWatch ??= resumeOnParentExit(child.pid);
        if (name === "SIGCONT") stopWatchdog();
        sendSignal(child, name);
      },
      send: (message) => writeLine(JSON.stringify(message)),
    };
  } finally {
    if (log !== undefined) closeSync(log);
  }
}

/** Returns true if this process is a tethered child of another slotmesh process. */
export const isTetheredChild = (): boolean => process.env[TETHERED] !== undefined;

/** In a child: returns the messages that the parent passed at startup. */
export const initialMessages = (): readonly unknown[] =>
  JSON.parse(process.env[TETHERED] ?? "[]") as readonly unknown[];

/** In a child: calls `run` when the parent exits for any reason. */
export function onParentExit(run: () => void): void {
  if (!isTetheredChild()) return;
  process.stdin.on("end", run);
  process.stdin.on("error", run);
  process.stdin.resume();
}

/**
 * In a child: receives the messages that the parent sends with `Child.send`. Call it in the same event-loop
 * iteration as `onParentExit`, or the first messages are lost.
 */
export function onParentMessage(run: (message: unknown) => void): void {
  onParentLine((line) => {
    if (!isRelayed(line)) run(JSON.parse(line));
  });
}

/**
 * In a child on Windows: receives the signals that the parent cannot send. Call it in the same event-loop
 * iteration as `onParentExit`.
 */
export function onRelayedSignal(run: (signal: RelayedSignal) => void): void {
  onParentLine((line) => {
    if (isRelayed(line)) run(line);
  });
}

function onParentLine(run: (line: string) => void): void {
  if (!isTetheredChild()) return;
  let unread = "";
  process.stdin.on("data", (chunk) => {
    const lines = (unread + String(chunk)).split("\n");
    unread = lines.pop()!;
    for (const line of lines) run(line);
  });
}

export function sendToParent(message: unknown): void {
  process.send?.(message, undefined, undefined, () => {}); // the parent may have exited
}

/**
 * Environment variable that passes configuration text to a daemon. It carries configuration that only the
 * parent could read, such as standard input.
 */
const DAEMON_CONFIG = "SLOTMESH_DAEMON";
/**
 * File descriptor on which a daemon reports its startup result once: an error message, or nothing on success,
 * followed by REPORT_END.
 */
const REPORT_FILE = 3;
const REPORT_END = "\0";

/**
 * Starts a daemon that outlives this process and its terminal, and waits until the daemon is ready. The
 * daemon is spawned as a new process because fork(2) is not available.
 * @param configuration text that the daemon reads with `takeDaemonConfig`. The text is passed in the
 * environment, which cannot arrive partially and which other users cannot read.
 * @param logPath file to which the daemon's output is appended. The output is discarded if the path is
 * undefined, cannot be opened or is not a regular file.
 * @returns the daemon's startup error, an empty string on success, or the daemon's exit status if it exited
 * without reporting
 */
export async function startDaemon(
  [program = "", ...args]: readonly string[],
  configuration: string,
  logPath: string | undefined,
): Promise<string | ExitStatus> {
  const log = logPath === undefined ? "ignore" : openLog(logPath);
  const child = trySpawn(program, args, {
    stdio: ["ignore", log, log, "pipe"],
    detached: true,
    windowsHide: true,
    env: { ...untethered(), [DAEMON_CONFIG]: configuration },
  });
  if (child instanceof Error) return { reason: child.message };
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const ended = exitStatusOf(child);
  let report = "";
  for await (const piece of (child.stdio[REPORT_FILE] as Readable).setEncoding("utf8")) {
    report += String(piece);
    if (report.endsWith(REPORT_END)) return report.slice(0, -1);
  }
  return await ended;
}

function openLog(path: string): number | "ignore" {
  try {
    const file = openSync(path, "a", FILE_MODE);
    if (fstatSync(file).isFile()) return file;
    closeSync(file); // The path is not a regular file. It could be a pipe such as /dev/stdout, whose reader would see no EOF until the daemon exits.
  } catch {
    // The daemon opens the log file too, so it gets the same error and reports it.
  }
  return "ignore";
}

/**
 * In a daemon: returns the configuration from its parent, on the first call only. Returns undefined in other
 * processes, including the daemon's children.
 */
export function takeDaemonConfig(): string | undefined {
  const configuration = process.env[DAEMON_CONFIG];
  delete process.env[DAEMON_CONFIG];
  return configuration;
}

let hasReported = false;

/** In a daemon: reports success or a startup error to the parent. Later calls have no effect. */
export function reportStart(refusal = ""): void {
  if (hasReported) return; // the descriptor may have been reused
  hasReported = true;
  try {
    writeSync(REPORT_FILE, refusal + REPORT_END);
    closeSync(REPORT_FILE);
  } catch {
    // The parent is no longer waiting.
  }
}

/** Runs a program synchronously, with its output redirected to standard error. */
export function runToEnd([program = "", ...args]: readonly string[]): void {
  builtin("node:child_process").spawnSync(program, args, { stdio: ["ignore", 2, 2] });
}

/**
 * Runs a program with this process's standard streams, and forwards termination signals to it.
 * @returns its exit code as a shell reports it
 */
export async function runInForeground([program = "", ...args]: readonly string[]): Promise<number> {
  const child = builtin("node:child_process").spawn(program, args, { stdio: "inherit" });
  // A Windows console sends Ctrl-C to the child too. Do not forward the signal on Windows, because that would
  // terminate the child before it has saved its data.
  if (process.platform === "win32") process.on("SIGINT", () => {});
  else
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
      process.on(signal, () => sendSignal(child, signal));
  return shellCodeOf(await exitStatusOf(child));
}

export interface Script {
  /** 0 if the script could not be started. */
  readonly pid: number;
  kill(): void;
}

/**
 * Runs an operator's script in the background, with this process's output streams. The script does not keep
 * this process alive.
 * @param onExit called once, with the exit code, or with the signal number and code 0. If the script could
 * not start, the code is 2.
 * @param directory working directory. Default: this process's working directory.
 */
export function startScript(
  [program = "", ...args]: readonly string[],
  onExit: (status: { readonly code: number; readonly signal: number }) => void,
  directory?: string,
): Script {
  const child = trySpawn(program, args, {
    stdio: ["ignore", "inherit", "inherit"],
    env: untethered(),
    cwd: directory,
  });
  const unstarted = (): void => onExit({ code: 2, signal: 0 });
  if (child instanceof Error) {
    soon(unstarted);
    return { pid: 0, kill: () => {} };
  }
  child.unref();
  child.once("error", () => {
    if (child.pid === undefined) unstarted();
  });
  child.once("exit", (code, signal) =>
    onExit({ code: code ?? 0, signal: signal === null ? 0 : constants.signals[signal] }),
  );
  return { pid: child.pid ?? 0, kill: () => void child.kill("SIGKILL") };
}
