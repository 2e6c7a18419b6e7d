// Calls libc through FFI, for features that the runtimes do not expose.
import { constants } from "node:os";
import { codeOf, reasonOf } from "./reason.ts";
import { areTricksEnabled } from "./runtime-tricks.ts";
import { builtin, isPermitted, runtime, runtimeName } from "./runtime.ts";
import { hasSetUpLine } from "./thread-state.ts";

/** Parameter types of each function. A `buffer` is passed by address. Every function returns an int. */
const PARAMETERS = {
  close: ["i32"],
  fcntl: ["i32", "i32"],
  flock: ["i32", "i32"],
  getrlimit: ["i32", "buffer"],
  listen: ["i32", "i32"],
  madvise: ["u64", "u64", "i32"],
  poll: ["buffer", "u64", "i32"],
  sched_yield: [],
  sendto: ["i32", "buffer", "u64", "i32", "buffer", "i32"],
  setrlimit: ["i32", "buffer"],
  socket: ["i32", "i32", "i32"],
  syscall: ["u64", "u64", "u64", "u64", "u64", "u64"],
} as const;

/** Linux's flags for recv(2), send(2) and sendmsg(2). */
export const MSG_DONTWAIT = 0x40;
export const MSG_NOSIGNAL = 0x4000;

type Parameter = "i32" | "u64" | "buffer";
type Signatures = Readonly<Record<string, readonly Parameter[]>>;
type Functions = Readonly<Record<string, (...args: readonly (number | ArrayBufferView)[]) => number>>;
export type Bound<S extends Signatures> = { readonly [Name in keyof S]: Functions[string] };

/** The part of Deno's API that is used here. */
interface DenoNative {
  dlopen(
    library: string,
    symbols: Readonly<Record<string, object>>,
  ): { readonly symbols: Readonly<Record<string, object>>; close(): void };
  readonly UnsafeFnPointer: new (address: object, signature: object) => { call: Functions[string] };
  readonly UnsafePointer: { of(bytes: Uint8Array): object; value(pointer: object): bigint | number };
  readonly UnsafePointerView: { getArrayBuffer(pointer: unknown, length: number): ArrayBuffer };
}

/** The part of node:ffi that is used here. */
interface NodeNative {
  dlopen(
    library: string,
    symbols: Readonly<Record<string, object>>,
  ): { readonly functions: Readonly<Record<string, (...args: readonly unknown[]) => number>> };
  getRawPointer(bytes: Uint8Array): bigint;
  toArrayBuffer(pointer: unknown, length: number, copy: boolean): ArrayBuffer;
}

const LIBRARIES: Readonly<Record<string, readonly string[]>> = {
  linux: ["libc.so.6", "libc.musl-x86_64.so.1", "libc.musl-aarch64.so.1"],
  darwin: ["libSystem.dylib"],
  freebsd: ["libc.so.7"],
};

let bun: typeof import("bun:ffi") | undefined;
let node: NodeNative | undefined;
const deno = (globalThis as { readonly Deno?: DenoNative }).Deno;

/** Name of the libc function that returns the address of this thread's `errno`. */
const ERRNO_FUNCTION = process.platform === "linux" ? "__errno_location" : "__error";

interface Library<S extends Signatures> {
  readonly functions: Bound<S>;
  /**
   * A view of the memory of `errno`. Reading through the view needs no libc call, which could change `errno`.
   */
  readonly errno: Int32Array;
}

/** The error of the last attempt to open libc. */
let loadError: unknown;
let loaded = areTricksEnabled && runtimeName !== "Node" ? load() : undefined;

/**
 * The libc functions for the optimizations of Bun and Deno, or undefined if FFI is unavailable or switched off. The library
 * is loaded at import time, because a test runner's leak detection would report a library that is opened during a test.
 */
export const libc = loaded?.functions;

/** Like `libc`, also under Node and if runtime tricks are off. For a call that has no alternative. */
export const essentialLibc = (): typeof libc => (loaded ??= load())?.functions;

/** Explains why `essentialLibc` has returned undefined. */
export function missingLibcReason(): string {
  if (!isPermitted({ name: "ffi" }) || codeOf(loadError) === "ERR_ACCESS_DENIED")
    return `${runtimeName} may not call libc: pass --allow-ffi`;
  if (runtimeName === "Node" && node === undefined)
    return `${runtime} has no node:ffi here: use Node 26.9 or later, without --no-experimental-ffi`;
  return `${runtime} cannot load libc on ${process.platform}${loadError ? `: ${reasonOf(loadError)}` : ""}`;
}

/** Opens libc, and probes it: closing an invalid descriptor must return -1 and set `errno` to EBADF. */
function load(): Library<typeof PARAMETERS> | undefined {
  const library = find(PARAMETERS);
  return library?.functions.close(-1) === -1 && library.errno[0] === constants.errno.EBADF
    ? library
    : undefined;
}

/** Binds functions that only some systems have. Returns undefined if one is missing or FFI is unavailable. */
export function bindLibc<S extends Signatures>(signatures: S): Bound<S> | undefined {
  return libc && find(signatures)?.functions;
}

function find<S extends Signatures>(signatures: S): Library<S> | undefined {
  for (const library of LIBRARIES[process.platform] ?? []) {
    try {
      return open(library, signatures);
    } catch (error) {
      loadError = error; // try the next library name
    }
  }
  return undefined;
}

function open<S extends Signatures>(library: string, signatures: S): Library<S> | undefined {
  const all = Object.entries(signatures);
  if (runtimeName === "Bun") {
    bun ??= builtin("bun:ffi");
    const functions = all.map(([name, parameters]) => {
      // A `ptr` accepts any non-negative integer, and converts faster than a `u64`.
      const args = parameters.map((type) => (type === "i32" ? type : "ptr"));
      return [name, { args, returns: "i32" }];
    });
    functions.push([ERRNO_FUNCTION, { args: [], returns: "ptr" }]);
    const symbols = bun.dlopen(library, Object.fromEntries(functions)).symbols as unknown as Functions;
    const errno = bun.toArrayBuffer(symbols[ERRNO_FUNCTION]!() as ReturnType<typeof bun.ptr>, 0, 4);
    return { functions: symbols as Bound<S>, errno: new Int32Array(errno) };
  }
  if (runtimeName === "Node") return openOnNode(library, signatures);
  if (deno === undefined || !isPermitted({ name: "ffi" })) return undefined;
  const bind = (name: string, parameters: readonly Parameter[], result: string): Functions[string] => {
    if (!hasSetUpLine())
      return deno.dlopen(library, { [name]: { parameters, result } }).symbols[name] as Functions[string];
    // `slotmesh/intercept` loads this module during a test, and `deno test` reports an open library as a leak.
    // A function pointer needs no open library. Other programs avoid it, because each call then takes 5 µs.
    const opened = deno.dlopen(library, { [name]: { type: "pointer" } });
    const pointer = new deno.UnsafeFnPointer(opened.symbols[name]!, { parameters, result });
    opened.close(); // Deno links libc, so the address stays valid.
    return pointer.call.bind(pointer);
  };
  const symbols = Object.fromEntries(all.map(([name, parameters]) => [name, bind(name, parameters, "i32")]));
  const errno = deno.UnsafePointerView.getArrayBuffer(bind(ERRNO_FUNCTION, [], "pointer")(), 4);
  return { functions: symbols as Bound<S>, errno: new Int32Array(errno) };
}

function openOnNode<S extends Signatures>(library: string, signatures: S): Library<S> | undefined {
  const ffi = (node ??= loadNodeFfi());
  if (ffi === undefined) return undefined;
  const bind = (name: string, parameters: readonly Parameter[], result: string): Functions[string] => {
    const call = ffi.dlopen(library, { [name]: { arguments: parameters, return: result } }).functions[name]!;
    return (...args) =>
      call(...args.map((arg, i) => (parameters[i] === "u64" ? BigInt(arg as number) : arg)));
  };
  const symbols = Object.entries(signatures).map(([name, types]) => [name, bind(name, types, "i32")]);
  const errno = ffi.toArrayBuffer(bind(ERRNO_FUNCTION, [], "pointer")(), 4, false);
  return { functions: Object.fromEntries(symbols) as Bound<S>, errno: new Int32Array(errno) };
}

/** Loading node:ffi emits an ExperimentalWarning, about which the application can do nothing. */
function loadNodeFfi(): NodeNative | undefined {
  // Jest gives each test file a copy of `process`.
  const real = builtin("node:vm").runInThisContext("process") as typeof process;
  const { emitWarning } = real;
  real.emitWarning = () => {};
  try {
    return real.getBuiltinModule("node:ffi") as NodeNative | undefined;
  } finally {
    real.emitWarning = emitWarning;
  }
}

/** Returns the error of the `libc` call that has just failed. Like the errors of node:fs, it has a `code`. */
export function lastSystemError(): Error {
  const errno = loaded?.errno[0] ?? 0;
  const names = Object.entries(constants.errno);
  const code = names.find(([, number]) => number === errno)?.[0] ?? `errno ${errno}`;
  return Object.assign(new Error(code), { code });
}

/** Returns the address of a buffer, for a `u64` argument. Requires FFI. */
export function addressOf(bytes: Uint8Array): number {
  if (bun !== undefined) return bun.ptr(bytes);
  if (node !== undefined) return Number(node.getRawPointer(bytes));
  return Number(deno?.UnsafePointer.value(deno.UnsafePointer.of(bytes)));
}
