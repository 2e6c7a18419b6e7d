// This process and its machine: command line, memory and processor time, signals, exit.
import type { Pointer } from "bun:ffi";
import { readFileSync } from "node:fs";
import {
  constants,
  hostname,
  machine,
  networkInterfaces,
  release,
  totalmem,
  type as systemName,
} from "node:os";
import { fromUnicode, toUnicode } from "../resp/byte-text.ts";
import { printableText } from "../resp/printable.ts";
import { builtin, runtimeName } from "./runtime.ts";

export const processId = process.pid;
export const machineName = hostname;
export const executable = process.execPath;

/** Where Bun keeps the files inside an executable that `bun build --compile` made. */
const INSIDE_EXECUTABLE = /^(\/\$bunfs|[A-Z]:[\\/]~BUN)[\\/]/;

/** How this runtime runs a script. */
export function commandOf(script: string): readonly string[] {
  return runtimeName === "Deno" ? [executable, "run", "-A", script] : [executable, script];
}

/** How this program is started once more. */
export function ownCommand(): readonly string[] {
  const [, script = ""] = process.argv;
  return INSIDE_EXECUTABLE.test(script) ? [executable] : commandOf(script);
}

/** Whether `rename` has an effect. */
export const canBeRenamed = runtimeName !== "Bun" || process.platform === "linux";

/** Has `ps` call this process otherwise. */
export function rename(title: string): void {
  if (runtimeName === "Bun") overwriteCommandLine(new TextEncoder().encode(title));
  else process.title = title;
}

/**
 * What `ps` shows is the memory where the system has put the command line, and Bun has no way of its own to change it. A
 * title ends where there is no more room.
 */
function overwriteCommandLine(title: Uint8Array): void {
  const stat = readFileSync("/proc/self/stat", "latin1");
  const numbers = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .map(Number); // from the third on: see proc(5)
  const [start = 0, end = 0] = numbers.slice(45, 47);
  if (start === 0 || end <= start) return;
  const memory = new Uint8Array(builtin("bun:ffi").toArrayBuffer(start as Pointer, 0, end - start));
  memory.fill(0);
  memory.set(title.subarray(0, memory.length - 1));
}

/**
 * What was started, a program or its script, as it was called; and the arguments after it. With a character for each byte.
 * To be asked before `rename`.
 */
export function commandLine(): readonly string[] {
  const [, script = "", ...words] = process.argv;
  try {
    // The runtime has made text of them, and lost what is no UTF-8.
    const all = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1);
    const [called = "", ...raw] = all.slice(-1 - words.length);
    if (raw.length === words.length && raw.every((word, i) => toUnicode(word) === words[i]))
      return [called, ...raw];
  } catch {
    // a system without /proc
  }
  return [INSIDE_EXECUTABLE.test(script) ? process.argv0 : script, ...words].map(fromUnicode);
}

/** `Linux 6.1.0 x86_64`, as INFO prints it. */
export function operatingSystem(): string {
  return `${systemName()} ${release()} ${machine()}`;
}

/** The addresses this machine has, those of the loopback included. */
export function machineAddresses(): ReadonlySet<string> {
  const interfaces = Object.values(networkInterfaces());
  return new Set(interfaces.flatMap((each) => each?.map(({ address }) => address) ?? []));
}

/** Memory of the machine, bytes. */
export const machineBytes = (): number => totalmem();

/** A variable of the environment; empty where it is not set. */
export const environment = (name: string): string => process.env[name] ?? "";

/** Resident memory, bytes. */
export function residentBytes(): number {
  return process.memoryUsage.rss();
}

/**
 * The JavaScript heap, WASM memory and other memory outside of it not counted.
 * @returns bytes alive after the last collection, and bytes of the blocks it has now, what died since included
 */
export function scriptHeap(): { liveBytes: number; totalBytes: number } {
  const { heapUsed, heapTotal, external } = process.memoryUsage();
  return { liveBytes: Math.max(0, heapUsed - external), totalBytes: heapTotal };
}

/** Processor time used so far, in seconds. */
export function processorSeconds(): { user: number; system: number } {
  const { user, system } = process.cpuUsage();
  return { user: user / 1e6, system: system / 1e6 };
}

/** Of it, what the thread has used that serves requests; undefined = this system does not say. */
export function threadSeconds(): { user: number; system: number } | undefined {
  try {
    // Behind the name in brackets, which may hold anything; ticks of a hundredth of a second.
    const fields = readFileSync("/proc/thread-self/stat", "latin1").split(") ").at(-1)!.split(" ");
    return { user: Number(fields[11]) / 100, system: Number(fields[12]) / 100 };
  } catch {
    return undefined;
  }
}

/** The way sockets are watched, by the system's name for it. */
export const socketWatch = process.platform === "linux" ? "epoll" : "kqueue";

/** A signal that follows another this soon is the same one, come by two ways: ctrl-C reaches all of a terminal. */
export const SAME_SIGNAL_MS = 1000;

export function onSignal(signal: "SIGTERM" | "SIGINT" | "SIGHUP", run: () => void): void {
  process.on(signal, run);
}

type Ignorable = "SIGHUP" | "SIGALRM" | "SIGUSR1" | "SIGUSR2" | "SIGTTIN" | "SIGTTOU";

/** What would end or stop the process and is no reason to: it goes on, and nothing is done. */
export function ignoreSignals(...signals: readonly Ignorable[]): void {
  for (const signal of signals) process.on(signal, () => {});
}

/** Whether the process was started with the signal ignored, as `nohup` does: then it is not ours to act on. */
export function isIgnored(signal: "SIGHUP"): boolean {
  try {
    const mask = /^SigIgn:\s*([0-9a-f]+)$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
    return ((BigInt(`0x${mask}`) >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n;
  } catch {
    return false; // a system that does not tell
  }
}

/** What nobody caught, by whatever way: an exception, or a promise that nobody looks at. */
export function onUncaught(run: (cause: unknown) => void): void {
  process.on("uncaughtException", run);
  process.on("unhandledRejection", run);
}

export function exit(code: number): never {
  process.exit(code);
}

/** As `exit`, when there is nothing left to do: all that was printed has gone out by then. */
export function exitAtEnd(code: number): void {
  process.exitCode = code;
}

/**
 * Stands for ESC in slotmesh's own terminal commands. `print` escapes a real ESC, which may come from a server. This is a
 * lone surrogate, so no text decoded from bytes contains it.
 */
export const OWN_ESCAPE = "\uD800";

/** Writes to standard output. Control characters other than line feeds and tabs are escaped. */
export function print(text: string): void {
  write(process.stdout, text);
}

export function printError(text: string): void {
  write(process.stderr, text);
}

const heeded = new WeakSet<NodeJS.WriteStream>();

/** Whoever read what we print may be gone, or its disk full: no reason to end. */
function write(stream: NodeJS.WriteStream, text: string): void {
  if (!heeded.has(stream)) {
    heeded.add(stream);
    stream.on("error", () => {});
  }
  stream.write(printableText(text).replaceAll(`${OWN_ESCAPE}[`, "\u001B["));
}
