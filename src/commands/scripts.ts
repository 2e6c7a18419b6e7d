// The interfaces through which command handlers run Lua scripts and functions.
import type { Context } from "./context.ts";
import type { Catalogue } from "../scripting/functions/catalogue.ts";
import type { LibraryFunction } from "../scripting/functions/library.ts";

/** The properties that distinguish EVAL, EVALSHA, EVAL_RO and EVALSHA_RO. */
export interface ScriptForm {
  /** True if the script is identified by its SHA-1 digest. */
  readonly byDigest: boolean;
  /** True if the script must not write. */
  readonly isReadOnly: boolean;
}

/** The server's Lua interpreter and script cache. */
export interface Scripting {
  /** True if scripts may also call commands flagged `noscript` (DEBUG SET-DISABLE-DENY-SCRIPTS). */
  allowsAll: boolean;
  /**
   * Runs the script of the current request and writes its reply.
   * @param keyCount the number of KEYS, which start at argument 3 and are followed by ARGV
   */
  run(ctx: Context, form: ScriptForm, keyCount: number): void;
  /** Compiles and caches the script in an argument, and returns its digest. Throws a ReplyError if it does not compile. */
  loadArgument(index: number): string;
  find(digest: Uint8Array): { readonly code: Uint8Array } | undefined;
  flush(): void;
  /** Stops the running script. Throws a ReplyError if none is running or it cannot be killed. */
  kill(): void;
  /**
   * Calls `send` now, or at the end of a running script that has written. Such a script may be suspended, and
   * its writes are not logged until it ends. A deferred message counts towards `lua-write-limit`.
   */
  sendAfterWrites(sizeBytes: number, send: () => void): void;
}

/** How FUNCTION RESTORE treats the existing libraries. */
export type RestorePolicy = "flush" | "append" | "replace";

/** A long-running function, as reported by FUNCTION STATS. */
export interface RunningFunction {
  readonly name: string;
  /** The arguments of the request that called the function. */
  readonly words: readonly Uint8Array[];
  readonly durationMs: number;
}

/** The server's function libraries. */
export interface Functions {
  readonly catalogue: Catalogue;
  /**
   * Loads a library and returns its name. Throws a ReplyError on failure.
   * @param isLimited true to fail if the library's top-level code runs for too long
   */
  load(code: Uint8Array, replaces: boolean, isLimited: boolean): string;
  /** Loads all the libraries, or throws a ReplyError and loads none. `isLimited` is as for `load`. */
  restore(codes: Iterable<Uint8Array>, policy: RestorePolicy, isLimited: boolean): void;
  /** Deletes a library. Returns false if it does not exist. */
  delete(name: string): boolean;
  clear(): void;
  /**
   * Runs a function for the current request and writes its reply.
   * @param keyCount the number of keys, which start at argument 3 and are followed by the other arguments
   */
  run(ctx: Context, called: LibraryFunction, isReadOnly: boolean, keyCount: number): void;
  /**
   * The running function, or undefined if there is none. Reading this throws a ReplyError while an EVAL
   * script is running.
   */
  readonly running: RunningFunction | undefined;
  /** Stops the running function. Throws a ReplyError if none is running or it cannot be killed. */
  kill(): void;
}
