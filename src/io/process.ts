// Access to the current process and its host: command line, memory and CPU usage, signals, exit and standard
// output.
import type { Pointer } from "bun:ffi";
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import {
  constants,
  hostname,
  machine,
  networkInterfaces,
  release,
  totalmem,
  type as systemName,
} from "node:os";
import { fromUnicode, toUnicode } from "../base/byte-text.ts";
import { printableText } from "../base/printable.ts";
import { areTricksEnabled, canUseTrick } from "./runtime-tricks.ts";
import { builtin, runtimeName } from "./runtime.ts";

export const processId = process.pid;
export const machineName = hostname;
export const executable = process.execPath;

/** Matches the virtual paths of files inside an executable built with `bun build --compile`. */
const INSIDE_EXECUTABLE = /^(\/\$bunfs|[A-Z]:[\\/]~BUN)[\\/]/;

/** Returns the command that runs a script with the current runtime. */
export function commandOf(script: string): readonly string[] {
  return runtimeName === "Deno" ? [executable, "run", "-A", script] : [executable, script];
}

/** Returns the command that starts another instance of this program. */
export function ownCommand(): readonly string[] {
  const [, script = ""] = process.argv;
  return INSIDE_EXECUTABLE.test(script) ? [executable] : commandOf(script);
}

/** True if `setProcessTitle` has an effect. */
export const canSetProcessTitle = runtimeName !== "Bun" || process.platform === "linux";

/** Sets the process title that `ps` shows. */
export function setProcessTitle(title: string): void {
  if (runtimeName === "Bun") overwriteCommandLine(new TextEncoder().encode(title));
  else process.title = title;
}

/**
 * Overwrites the process's argv memory, which is what `ps` displays. Bun has no API for this. The title is
 * truncated to fit.
 */
function overwriteCommandLine(title: Uint8Array): void {
  const stat = readFileSync("/proc/self/stat", "latin1");
  const numbers = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .map(Number); // the fields from the third on; see proc(5)
  const [start = 0, end = 0] = numbers.slice(45, 47);
  if (start === 0 || end <= start) return;
  const bytes = new Uint8Array(end - start);
  bytes.set(title.subarray(0, bytes.length - 1));
  if (areTricksEnabled)
    return new Uint8Array(builtin("bun:ffi").toArrayBuffer(start as Pointer, 0, bytes.length)).set(bytes);
  try {
    const memory = openSync("/proc/self/mem", "r+");
    writeSync(memory, bytes, 0, bytes.length, start);
    closeSync(memory);
  } catch {} // the kernel denies this file to a process that has changed its user or gained capabilities
}

/**
 * Returns the program or script name as it was invoked, followed by its arguments, with one character per
 * byte. Call it before `setProcessTitle`.
 */
export function commandLine(): readonly string[] {
  const [, script = "", ...words] = process.argv;
  try {
    // Read the raw bytes: `process.argv` has lost any bytes that are not valid UTF-8.
    const all = readFileSync("/proc/self/cmdline", "latin1").split("\0").slice(0, -1);
    const [called = "", ...raw] = all.slice(-1 - words.length);
    if (raw.length === words.length && raw.every((word, i) => toUnicode(word) === words[i]))
      return [called, ...raw];
  } catch {
    // a system without /proc
  }
  return [INSIDE_EXECUTABLE.test(script) ? process.argv0 : script, ...words].map(fromUnicode);
}

/** Returns the operating system as INFO prints it, for example `Linux 6.1.0 x86_64`. */
export function operatingSystem(): string {
  return `${systemName()} ${release()} ${machine()}`;
}

/** Returns the IP addresses of this machine, including loopback addresses. */
export function machineAddresses(): ReadonlySet<string> {
  const interfaces = Object.values(networkInterfaces());
  return new Set(interfaces.flatMap((each) => each?.map(({ address }) => address) ?? []));
}

/** Returns the total memory of the machine, in bytes. */
export const machineBytes = (): number => totalmem();

/** Returns an environment variable, or an empty string if it is not set. */
export const environment = (name: string): string => process.env[name] ?? "";

/** Like `environment`, but returns a byte string. `process.env` has lost any bytes that are not valid UTF-8. */
export function environmentBytes(name: string): string {
  const text = environment(name);
  try {
    const entries = text.includes("\ufffd") ? readFileSync("/proc/self/environ", "latin1").split("\0") : [];
    return entries.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1) ?? fromUnicode(text);
  } catch {
    return fromUnicode(text); // a system without /proc
  }
}

/** Returns true if an environment variable is set, even to an empty string. */
export const hasEnvironment = (name: string): boolean => process.env[name] !== undefined;

/** Returns true if `ulimit -v` applies to this process. */
export function hasAddressSpaceLimit(): boolean {
  try {
    return /^Max address space\s+\d/m.test(readFileSync("/proc/self/limits", "latin1"));
  } catch {
    return false; // a system without /proc
  }
}

/** Adds the remedy to an error message if `ulimit -v` may be its cause. */
export function withAddressSpaceAdvice(reason: string): string {
  if (!/memory/i.test(reason) || !hasAddressSpaceLimit() || reason.includes("ulimit -v")) return reason;
  const option = runtimeName === "Node" ? ", or start Node with --disable-wasm-trap-handler" : "";
  return `${reason}. 'ulimit -v' limits the address space, of which WebAssembly reserves up to 10 GB for each node and each Lua interpreter: remove that limit${option}`;
}

/** The sources of the memory and CPU figures. The simulator replaces them, so that INFO depends only on its seed. */
export const usageSources = {
  residentBytes: (): number => process.memoryUsage.rss(),
  memory: (): { heapUsed: number; heapTotal: number; external: number } => process.memoryUsage(),
  cpuUs: (): { user: number; system: number } => process.cpuUsage(),
  threadCpuUs: (): { user: number; system: number } => process.threadCpuUsage(),
};

/** Returns the resident set size, in bytes. */
export function residentBytes(): number {
  return usageSources.residentBytes();
}

/**
 * Returns the size of the JavaScript heap, excluding WebAssembly memory and other external memory.
 * @returns the bytes that were live after the last garbage collection, and the total heap size including
 * garbage
 */
export function jsHeapUsage(): { liveBytes: number; totalBytes: number } {
  const { heapUsed, heapTotal, external } = usageSources.memory();
  return { liveBytes: Math.max(0, heapUsed - external), totalBytes: heapTotal };
}

/**
 * On Bun, discards all compiled JavaScript and collects garbage after the current task. Functions are compiled
 * again when they are next called, so this frees the code that only startup needed. Call it only once: it
 * pauses the process for several milliseconds.
 */
export function releaseStartupMemory(): void {
  // `Bun.shrink` is deprecated, but `Bun.gc` keeps the compiled code.
  const { Bun } = globalThis as { readonly Bun?: { shrink?(): void } };
  if (canUseTrick("discardCompiledCode")) Bun?.shrink?.();
}

/** Returns the CPU time that the process has used, in seconds. */
export function cpuSeconds(): { user: number; system: number } {
  const { user, system } = usageSources.cpuUs();
  return { user: user / 1e6, system: system / 1e6 };
}

/** Returns the CPU time of the main thread in seconds, or undefined if the system does not report it. */
export function threadCpuSeconds(): { user: number; system: number } | undefined {
  try {
    const { user, system } = usageSources.threadCpuUs();
    return { user: user / 1e6, system: system / 1e6 };
  } catch {
    return undefined;
  }
}

/** Name of the I/O multiplexing API. */
export const multiplexingApi = process.platform === "linux" ? "epoll" : "kqueue";

/**
 * A signal that repeats within this time is treated as a duplicate. Ctrl-C can arrive twice: the terminal
 * sends it to every foreground process, and a parent process may also forward it.
 */
export const SAME_SIGNAL_MS = 1000;

export function onSignal(signal: "SIGTERM" | "SIGINT" | "SIGHUP", run: () => void): void {
  process.on(signal, run);
}

type Ignorable = "SIGHUP" | "SIGALRM" | "SIGUSR1" | "SIGUSR2" | "SIGTTIN" | "SIGTTOU";

/** Ignores signals whose default action would terminate or stop the process. */
export function ignoreSignals(...signals: readonly Ignorable[]): void {
  for (const signal of signals) process.on(signal, () => {});
}

/**
 * Returns true if the process was started with the signal ignored, as under `nohup`. The caller should then
 * not handle it.
 */
export function isIgnored(signal: "SIGHUP"): boolean {
  try {
    const mask = /^SigIgn:\s*([0-9a-f]+)$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "0";
    return ((BigInt(`0x${mask}`) >> BigInt(constants.signals[signal] - 1)) & 1n) === 1n;
  } catch {
    return false; // a system without /proc
  }
}

/** Calls `run` for uncaught exceptions and unhandled promise rejections. */
export function onUncaught(run: (cause: unknown) => void): void {
  process.on("uncaughtException", run);
  process.on("unhandledRejection", run);
}

const exitHooks = new Set<() => void>();
const runExitHooks = (): void => exitHooks.forEach((hook) => hook());
/** `Deno.exit` emits only the event `unload` of this object. */
const denoGlobal = runtimeName === "Deno" ? (globalThis as unknown as EventTarget) : undefined;

/**
 * Calls `hook` when the process exits, except by a signal. Deno may call it twice. Returns a function that cancels the
 * call.
 */
export function onExit(hook: () => void): () => void {
  if (exitHooks.add(hook).size === 1) {
    process.on("exit", runExitHooks);
    denoGlobal?.addEventListener("unload", runExitHooks);
  }
  return () => {
    if (!exitHooks.delete(hook) || exitHooks.size > 0) return;
    process.off("exit", runExitHooks);
    denoGlobal?.removeEventListener("unload", runExitHooks);
  };
}

export function exit(code: number): never {
  process.exit(code);
}

/**
 * Sets the exit code and lets the process exit when the event loop is empty, so that all output is flushed
 * first.
 */
export function exitAtEnd(code: number): void {
  process.exitCode = code;
}

/** Exits once standard output and standard error are flushed, even if connections are still open. */
export function exitWhenFlushed(code: number): void {
  exitAtEnd(code);
  onFlushed = () => exit(code);
  if (pendingWrites === 0) onFlushed();
}

/**
 * Placeholder for the ESC character in slotmesh's own terminal escape sequences. `print` converts the
 * placeholder to ESC. A real ESC in the text may come from a server, so `print` shows it in escaped form. The
 * placeholder is a lone surrogate, so no text decoded from bytes contains it.
 */
export const OWN_ESCAPE = "\uD800";

/** Writes to standard output. Control characters other than line feeds and tabs are escaped. */
export function print(text: string): void {
  write(process.stdout, text);
}

export function printError(text: string): void {
  write(process.stderr, text);
}

export const printWarning = (message: string): void => printError(`slotmesh: warning: ${message}\n`);

const streamsWithErrorHandler = new WeakSet<NodeJS.WriteStream>();
/** Bun completes an empty write before the earlier writes, so only a count shows that the output is flushed. */
let pendingWrites = 0;
let onFlushed: (() => void) | undefined;

/** Writes to a stream and ignores errors: a closed pipe or a full disk must not terminate the process. */
function write(stream: NodeJS.WriteStream, text: string): void {
  if (!streamsWithErrorHandler.has(stream)) {
    streamsWithErrorHandler.add(stream);
    stream.on("error", () => {});
  }
  pendingWrites++;
  stream.write(printableText(text).replaceAll(`${OWN_ESCAPE}[`, "\u001B["), () => {
    if (--pendingWrites === 0) onFlushed?.();
  });
}
