// Child processes: those that end with this one, and daemons, which go on.
import { type ChildProcess, spawn, type SpawnOptions, spawnSync } from "node:child_process";
import { closeSync, fstatSync, openSync, writeSync } from "node:fs";
import { constants } from "node:os";
import type { Readable } from "node:stream";
import { soon } from "./clock.ts";
import { runtimeName } from "./runtime.ts";

/** How a process ended: with a code, by a signal, or it never began. */
export type Ending = { readonly code: number } | { readonly signal: string } | { readonly reason: string };

/**
 * Set in the environment of a child: its standard input is a pipe that ends when the process that made it does, and brings what that tells.
 * It holds what the child is told from the start, as a list in JSON.
 */
const TETHERED = "SLOTMESH_TETHERED";

/**
 * Windows cannot deliver these: SIGTERM terminates a process before it can save, and the others do not exist. There the
 * parent writes the signal's name to the child's standard input, and the child acts on it: see `onRelayedSignal`.
 */
const RELAYED_SIGNALS = ["SIGTERM", "SIGSTOP", "SIGCONT"] as const;
export type RelayedSignal = (typeof RELAYED_SIGNALS)[number];

const isRelayed = (text: string): text is RelayedSignal => RELAYED_SIGNALS.some((name) => name === text);

export interface Child {
  /** Undefined when it could not be started. */
  readonly pid: number | undefined;
  /** Never rejects. */
  readonly ended: Promise<Ending>;
  /** Does nothing once the process has ended. */
  signal(name: RelayedSignal | "SIGKILL"): void;
  /** Sends it anything that JSON can hold. Does nothing once it has ended. */
  tell(message: unknown): void;
}

/** A runtime may throw what others tell by an event: that the file is no program, is being written, gets too much. */
function begin(program: string, args: readonly string[], options: SpawnOptions): ChildProcess | Error {
  try {
    return spawn(program, args, options);
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/** Our environment for a process that is no child of ours in that sense. */
function untethered(): NodeJS.ProcessEnv {
  const environment = { ...process.env };
  delete environment[TETHERED];
  return environment;
}

function endingOf(child: ChildProcess): Promise<Ending> {
  return new Promise((resolve) => {
    child.once("error", (error) => resolve({ reason: error.message }));
    child.once("exit", (code, signal) => resolve(signal === null ? { code: code ?? 0 } : { signal }));
  });
}

function sendSignal({ pid }: ChildProcess, name: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(pid, name); // `child.kill` does nothing the second time under Deno
  } catch {
    // the process has just exited
  }
}

/**
 * Has a process that stands still go on once this one is gone, however it went: it cannot hear of that by itself.
 * @returns ends the watch
 */
function wakeWhenAlone(pid: number): () => void {
  const watch = begin("sh", ["-c", 'read -r line; kill -CONT "$0"', String(pid)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  if (watch instanceof Error) return () => {};
  watch.on("error", () => {}); // a machine without a shell
  return () => void watch.kill("SIGKILL");
}

/**
 * Starts a process that leads a group of its own, so that a ctrl-C meant for this process does not reach it too.
 * @param command program and arguments
 * @param logPath what it prints is appended to this file; without one it goes where our own output goes. Throws the system's error when that cannot be opened.
 * @param heard takes what the child says by `tellParent`
 * @param told what it finds in `toldAtStart`: anything that JSON can hold
 */
export function startChild(
  command: readonly string[],
  logPath?: string,
  heard?: (message: unknown) => void,
  told: readonly unknown[] = [],
): Child {
  const [program = "", ...args] = command;
  const log = logPath === undefined ? undefined : openSync(logPath, "a");
  try {
    const child = begin(program, args, {
      stdio: ["pipe", log ?? "inherit", log ?? "inherit", ...(heard === undefined ? [] : ["ipc" as const])],
      detached: true,
      windowsHide: true,
      env: { ...process.env, [TETHERED]: JSON.stringify(told) },
    });
    if (child instanceof Error) {
      const ended = Promise.resolve({ reason: child.message });
      return { pid: undefined, ended, signal: () => {}, tell: () => {} };
    }
    if (heard !== undefined) child.on("message", heard);
    child.stdin?.on("error", () => {}); // it may end while it is told something
    const writeLine = (line: string): void => {
      if (child.stdin?.writable === true) child.stdin.write(`${line}\n`);
    };
    let endWatch: (() => void) | undefined;
    const isAwake = (): void => {
      endWatch?.();
      endWatch = undefined;
    };
    child.once("exit", isAwake); // its number may be another's soon
    return {
      pid: child.pid,
      ended: endingOf(child),
      signal(name) {
        if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
        if (process.platform === "win32" && isRelayed(name)) return writeLine(name);
        if (name === "SIGSTOP") endWatch ??= wakeWhenAlone(child.pid);
        if (name === "SIGCONT") isAwake();
        sendSignal(child, name);
      },
      tell: (message) => writeLine(JSON.stringify(message)),
    };
  } finally {
    if (log !== undefined) closeSync(log);
  }
}

/** Whether this process is a child of another of this program. */
export const wasStartedByUs = (): boolean => process.env[TETHERED] !== undefined;

/** In a child: what the process that started it had to say before. */
export const toldAtStart = (): readonly unknown[] =>
  JSON.parse(process.env[TETHERED] ?? "[]") as readonly unknown[];

/** In a child: calls `run` when the process that started it is gone, however it went. */
export function onAbandoned(run: () => void): void {
  if (!wasStartedByUs()) return;
  process.stdin.on("end", run);
  process.stdin.on("error", run);
  process.stdin.resume();
}

/** In a child: takes what the process that started it says by `tell`. To be called with `onAbandoned`, or the first words are lost. */
export function onTold(run: (message: unknown) => void): void {
  onParentLine((line) => {
    if (!isRelayed(line)) run(JSON.parse(line));
  });
}

/** In a child on Windows: receives the signals that the parent cannot send. Call it in the same turn as `onAbandoned`. */
export function onRelayedSignal(run: (signal: RelayedSignal) => void): void {
  onParentLine((line) => {
    if (isRelayed(line)) run(line);
  });
}

function onParentLine(run: (line: string) => void): void {
  if (!wasStartedByUs()) return;
  let unread = "";
  process.stdin.on("data", (chunk) => {
    const lines = (unread + String(chunk)).split("\n");
    unread = lines.pop()!;
    for (const line of lines) run(line);
  });
}

export function tellParent(message: unknown): void {
  process.send?.(message, undefined, undefined, () => {}); // the parent may have ended
}

/** Set in the environment of a daemon: the configuration that only the process that started it could read. */
const HANDED_OVER = "SLOTMESH_DAEMON";
/** The file in which a daemon says, once, why it does not serve; nothing but the end mark = it serves. */
const REPORT_FILE = 3;
const REPORT_END = "\0";

/** Before 2.9 Deno gives a child no more than its first three files. */
export const canStartDaemons = runtimeName !== "Deno" || !/^2\.[0-8]\./.test(process.versions["deno"] ?? "");

/**
 * Starts a process that goes on when this one and its terminal are gone, and waits until it serves. There is no fork here.
 * @param configuration what it finds in `takeHandedOver`: in its environment, which is there whole or not at all, and which no
 * other user can read
 * @param logPath what it prints is appended to this file; nowhere without one, or where that cannot be opened
 * @returns what it says on why it does not serve, empty when it does; or how it ended without a word
 */
export async function startDaemon(
  [program = "", ...args]: readonly string[],
  configuration: string,
  logPath: string | undefined,
): Promise<string | Ending> {
  const log = logPath === undefined ? "ignore" : openLog(logPath);
  const child = begin(program, args, {
    stdio: ["ignore", log, log, "pipe"],
    detached: true,
    windowsHide: true,
    env: { ...untethered(), [HANDED_OVER]: configuration },
  });
  if (child instanceof Error) return { reason: child.message };
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => child.kill(signal));
  const ended = endingOf(child);
  let report = "";
  for await (const piece of (child.stdio[REPORT_FILE] as Readable).setEncoding("utf8")) {
    report += String(piece);
    if (report.endsWith(REPORT_END)) return report.slice(0, -1);
  }
  return await ended;
}

function openLog(path: string): number | "ignore" {
  try {
    const file = openSync(path, "a");
    if (fstatSync(file).isFile()) return file;
    closeSync(file); // /dev/stdout, say: whoever reads it would wait for the daemon's end
  } catch {
    // the daemon finds out as well, and says so
  }
  return "ignore";
}

/** In a daemon, once: the configuration it was started with. Undefined elsewhere, and in whatever a daemon starts. */
export function takeHandedOver(): string | undefined {
  const configuration = process.env[HANDED_OVER];
  delete process.env[HANDED_OVER];
  return configuration;
}

let hasReported = false;

/** In a daemon: tells whoever started it that it serves, or why it does not. What is said later is heard by nobody. */
export function reportStart(refusal = ""): void {
  if (hasReported) return; // the file's number may be another's by now
  hasReported = true;
  try {
    writeSync(REPORT_FILE, refusal + REPORT_END);
    closeSync(REPORT_FILE);
  } catch {
    // nobody waits any more
  }
}

/** Runs a program to its end; what it prints goes to standard error. */
export function runToEnd([program = "", ...args]: readonly string[]): void {
  spawnSync(program, args, { stdio: ["ignore", 2, 2] });
}

/**
 * Runs a program with this process's standard streams, and forwards termination signals to it.
 * @returns its exit code as a shell reports it: 128 + n after signal n, 127 if it could not start
 */
export async function runInForeground([program = "", ...args]: readonly string[]): Promise<number> {
  const child = spawn(program, args, { stdio: "inherit" });
  // A Windows console sends ctrl-C to the child too. Forwarding it there would terminate the child before it has saved.
  if (process.platform === "win32") process.on("SIGINT", () => {});
  else
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
      process.on(signal, () => sendSignal(child, signal));
  const ending = await endingOf(child);
  if ("signal" in ending) return 128 + constants.signals[ending.signal as NodeJS.Signals];
  return "code" in ending ? ending.code : 127;
}

export interface Script {
  /** 0 = it could not be started. */
  readonly pid: number;
  kill(): void;
}

/**
 * Runs a program of the operator's beside this one, which may end before it; what it prints goes where our own output goes.
 * @param ended called once: the exit code, or the number of the signal that ended it and 0. Code 2 = it could not start.
 * @param directory its working directory. Default: that of this process.
 */
export function startScript(
  [program = "", ...args]: readonly string[],
  ended: (ending: { readonly code: number; readonly signal: number }) => void,
  directory?: string,
): Script {
  const child = begin(program, args, {
    stdio: ["ignore", "inherit", "inherit"],
    env: untethered(),
    cwd: directory,
  });
  const unstarted = (): void => ended({ code: 2, signal: 0 });
  if (child instanceof Error) {
    soon(unstarted);
    return { pid: 0, kill: () => {} };
  }
  child.unref();
  child.once("error", () => {
    if (child.pid === undefined) unstarted();
  });
  child.once("exit", (code, signal) =>
    ended({ code: code ?? 0, signal: signal === null ? 0 : constants.signals[signal] }),
  );
  return { pid: child.pid ?? 0, kill: () => void child.kill("SIGKILL") };
}
