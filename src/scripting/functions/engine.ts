// Loads and runs Lua function libraries for FUNCTION and FCALL. Function libraries share one interpreter,
// separate from EVAL's. While a library is loading, its only global is a reduced `redis` table. When its
// functions run, they can use the same built-in Lua modules (string, cjson and so on) as an EVAL script.
//
// If the interpreter fails, it is replaced, and each library is reloaded on the next call of one of its
// functions.
import { ReplyError } from "../../resp/errors.ts";
import { LUA_REGISTRYINDEX, type Pointer } from "../lua/c-api.ts";
import { LuaOutOfMemory } from "../lua/lua-error.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";
import { failureOf, OUT_OF_SCRIPT_MEMORY } from "../sandbox/failures.ts";
import type { Verdict } from "../sandbox/long-runs.ts";
import { type ScriptFailure, type ScriptStop, SUSPENDED } from "../sandbox/sandbox.ts";
import { pushError } from "../values/reply-values.ts";
import { ScriptRuntime, type RuntimeParts } from "../runtime.ts";
import { Catalogue } from "./catalogue.ts";
import { type Library, type LibraryFunction, validateName, parseLibraryHeader } from "./library.ts";
import { readRegistration, type Registration, RegistrationError } from "./registration.ts";

/**
 * Fields of the `redis` table that are available while a library is loading, in addition to
 * `register_function`.
 */
const LOAD_TIME_FIELDS = [
  "log",
  "LOG_DEBUG",
  "LOG_VERBOSE",
  "LOG_NOTICE",
  "LOG_WARNING",
  "REDIS_VERSION",
  "REDIS_VERSION_NUM",
];
/** Fields of the `redis` table that are available only to EVAL scripts. */
const EVAL_ONLY_FIELDS = ["breakpoint", "debug", "replicate_commands"];

const TIMEOUT: Verdict = { error: "ERR FUNCTION LOAD timeout" };

interface FunctionRuntime {
  readonly runtime: ScriptRuntime;
  /** Lua registry reference to the globals that a library sees while it is loading. */
  readonly globals: number;
  /** Lua registry reference of each function that is loaded in this interpreter. */
  readonly references: Map<LibraryFunction, number>;
}

/** Returns true if loading has timed out. */
type Deadline = () => boolean;
const NO_DEADLINE: Deadline = () => false;

export class FunctionEngine {
  #catalogue = new Catalogue();
  #current: FunctionRuntime | undefined;
  /** Functions registered so far by the library that is loading. Undefined if no library is loading. */
  #registered: Map<string, Registration> | undefined;
  /**
   * Total size of the registered names and descriptions, which are copied out of the interpreter's memory.
   */
  #registeredBytes = 0;
  readonly #libraryOf = new WeakMap<LibraryFunction, Library>();
  /**
   * True while a long-running function is suspended so that the server can handle other events. No other code
   * can run in the interpreter until that function finishes.
   */
  #isSuspended = false;
  /** Index of the first key argument of the current request, and the number of keys. */
  #keyAt = 0;
  #keyCount = 0;

  constructor(private readonly parts: RuntimeParts) {}

  get catalogue(): Catalogue {
    return this.#catalogue;
  }

  /** Bytes used by Lua values, or 0 if there is no interpreter. */
  get memoryBytes(): number {
    return this.#current?.runtime.memoryBytes ?? 0;
  }

  /**
   * Loads a library from its source code and returns its name. On failure, throws a ReplyError and changes
   * nothing.
   */
  load(code: Uint8Array, replaces: boolean, hasTimedOut = NO_DEADLINE): string {
    const library = this.#compile(code, replaces ? undefined : this.#catalogue, hasTimedOut);
    this.#addLibraries([library], replaces);
    return library.name;
  }

  /**
   * Validates a library without adding it. Throws the same errors as `load`, except for conflicts between
   * function names.
   */
  check(code: Uint8Array, keepsExisting: boolean): void {
    this.#releaseLibrary(this.#compile(code, keepsExisting ? this.#catalogue : undefined, NO_DEADLINE));
  }

  /** Loads several libraries atomically. On failure, throws a ReplyError and adds none of them. */
  restore(
    codes: Iterable<Uint8Array>,
    policy: "flush" | "append" | "replace",
    hasTimedOut = NO_DEADLINE,
  ): void {
    const added = new Catalogue();
    try {
      for (const code of codes) {
        const library = this.#compile(code, added, hasTimedOut);
        try {
          added.add([library], false);
        } catch (error) {
          this.#releaseLibrary(library);
          throw error;
        }
      }
    } catch (error) {
      for (const library of added.libraries) this.#releaseLibrary(library);
      throw error;
    }
    if (policy !== "flush") return this.#addLibraries([...added.libraries], policy === "replace");
    this.#replace(added);
  }

  /** Deletes a library. Returns false if it does not exist. */
  delete(name: string): boolean {
    const library = this.#catalogue.library(name);
    if (library === undefined) return false;
    this.#catalogue.remove(library);
    this.#releaseLibrary(library);
    return true;
  }

  /**
   * Deletes all libraries. Keeps the interpreter unless it has grown large, because WebAssembly memory never
   * shrinks.
   */
  clear(): void {
    this.#replace(new Catalogue());
    if (this.#current === undefined || this.#isSuspended) return;
    const { runtime } = this.#current;
    if (runtime.isLarge) this.#current = undefined;
    else runtime.sandbox.collectGarbage();
  }

  #replace(catalogue: Catalogue): void {
    for (const library of this.#catalogue.libraries) this.#releaseLibrary(library);
    this.#catalogue = catalogue;
  }

  /**
   * Runs a function. Returns undefined on success; the caller must then call `reply`.
   * @param keyAt index of the first of the `keyCount` key arguments; the remaining arguments are passed as
   * `args`
   */
  run(target: LibraryFunction, keyAt: number, keyCount: number): ScriptStop | undefined {
    this.#keyAt = keyAt;
    this.#keyCount = keyCount;
    const reference = this.#current?.references.get(target) ?? this.#reload(target);
    if (typeof reference !== "number") return reference;
    return this.#trackSuspension(this.#current!.runtime.run(reference, this.#prepare, 2));
  }

  /**
   * Reloads the function's library in the current interpreter. Returns the function's Lua registry reference.
   */
  #reload(target: LibraryFunction): number | ScriptFailure {
    const library = this.#libraryOf.get(target)!;
    try {
      // No timeout is needed: a library has no input, so reloading takes no longer than the original load.
      this.#bind(library, this.#execute(library.code, NO_DEADLINE));
    } catch (error) {
      if (error instanceof ReplyError) return failureOf(error.message);
      throw error;
    }
    return (
      this.#current!.references.get(target) ??
      failureOf("ERR the library did not register the function again")
    );
  }

  #bind(library: Library, registered: ReadonlyMap<string, Registration>): void {
    for (const [name, entry] of library.functions) {
      this.#libraryOf.set(entry, library);
      const registration = registered.get(name);
      if (registration !== undefined) this.#current!.references.set(entry, registration.reference);
    }
  }

  /** Resumes the suspended function. */
  resume(): ScriptStop | undefined {
    return this.#trackSuspension(this.#current!.runtime.resume());
  }

  #trackSuspension(stop: ScriptStop | undefined): ScriptStop | undefined {
    this.#isSuspended = stop === SUSPENDED;
    return stop;
  }

  /** Writes the function's return value as the reply. */
  reply(): ScriptFailure | undefined {
    return this.#current!.runtime.reply();
  }

  readonly #prepare: HostFunction = (L) => {
    const { runtime } = this.#current!;
    const argAt = this.#keyAt + this.#keyCount;
    runtime.pushArguments(L, this.#keyAt, argAt);
    runtime.pushArguments(L, argAt, this.parts.args.count);
    return 2;
  };

  #addLibraries(libraries: readonly Library[], replaces: boolean): void {
    try {
      for (const library of this.#catalogue.add(libraries, replaces)) this.#releaseLibrary(library);
    } catch (error) {
      for (const library of libraries) this.#releaseLibrary(library);
      throw error;
    }
  }

  /** Releases the registry references of a library's functions, so that Lua can collect them. */
  #releaseLibrary({ functions }: Library): void {
    if (this.#current === undefined) return;
    const { references, runtime } = this.#current;
    for (const entry of functions.values()) {
      const reference = references.get(entry);
      references.delete(entry);
      if (reference !== undefined) runtime.sandbox.release(reference);
    }
  }

  /**
   * Builds a library from its source code. Throws a ReplyError on failure.
   * @param others existing libraries, whose names the new library must not use
   */
  #compile(code: Uint8Array, others: Catalogue | undefined, hasTimedOut: Deadline): Library {
    const { name } = parseLibraryHeader(code);
    if (others?.library(name) !== undefined) throw new ReplyError(`ERR Library '${name}' already exists`);
    const functions = this.#execute(code, hasTimedOut);
    const library = { name, code, functions };
    this.#bind(library, functions);
    return library;
  }

  /** Runs a library's code and returns the functions that it registered. Throws a ReplyError. */
  #execute(code: Uint8Array, hasTimedOut: Deadline): ReadonlyMap<string, Registration> {
    const { length } = parseLibraryHeader(code);
    // Client commands are rejected with -BUSY before they reach this point. A full sync from the master can
    // get here while it loads libraries. The sync then fails and is retried.
    if (this.#isSuspended) throw new ReplyError("BUSY a function is running");
    const { runtime, globals } = (this.#current ??= this.#createRuntime());
    const { sandbox } = runtime;
    const reference = sandbox.compile(code.subarray(length), "@user_function");
    if (typeof reference === "string") throw new ReplyError(`ERR Error compiling function: ${reference}`);
    const functions = (this.#registered = new Map<string, Registration>());
    this.#registeredBytes = 0;
    sandbox.useGlobals(globals);
    const { longRuns } = sandbox;
    const { checkProgress } = longRuns;
    longRuns.checkProgress = () => (hasTimedOut() ? TIMEOUT : "continue");
    const failure = sandbox.run(reference, () => 0) ?? sandbox.finish(() => 0); // ignore the return value
    longRuns.checkProgress = checkProgress;
    if (failure === SUSPENDED) throw new Error("a function library was unexpectedly suspended while loading");
    sandbox.useGlobals(undefined);
    this.#registered = undefined;
    sandbox.release(reference);
    if (failure === undefined && functions.size > 0 && !sandbox.isBroken) return functions;
    for (const registration of functions.values()) sandbox.release(registration.reference);
    if (failure === undefined && functions.size === 0) throw new ReplyError("ERR No functions registered");
    throw new ReplyError(`ERR Error registering functions: ${failure?.text ?? OUT_OF_SCRIPT_MEMORY}`);
  }

  #createRuntime(): FunctionRuntime {
    let loadingApi = 0;
    const discard = (): void => (this.#current = undefined);
    const runtime = new ScriptRuntime(this.parts, discard, (L, lua) => {
      for (const name of EVAL_ONLY_FIELDS) {
        lua.api.lua_pushnil(L);
        lua.api.lua_setfield(L, -2, lua.name(name));
      }
      loadingApi = this.#createLoadingApi(L, lua);
    });
    return {
      runtime,
      globals: runtime.sandbox.createApiGlobals(loadingApi),
      references: new Map(),
    };
  }

  /**
   * Builds the reduced `redis` table for loading libraries and returns its Lua registry reference. The full
   * `redis` table must be on top of the stack.
   */
  #createLoadingApi(L: Pointer, lua: Lua): number {
    const { api } = lua;
    api.lua_createtable(L, 0, LOAD_TIME_FIELDS.length + 1);
    lua.register(L, "register_function", this.#register);
    for (const name of LOAD_TIME_FIELDS) {
      api.lua_getfield(L, -2, lua.name(name));
      api.lua_setfield(L, -2, lua.name(name));
    }
    return api.luaL_ref(L, LUA_REGISTRYINDEX);
  }

  readonly #register: HostFunction = (L, lua) => {
    try {
      this.#add(lua, L);
      return 0;
    } catch (error) {
      if (!(error instanceof RegistrationError)) throw error;
      pushError(L, lua, `ERR ${error.message}`, false);
    }
    return lua.api.lua_error(L);
  };

  #add(lua: Lua, L: Pointer): void {
    const registered = this.#registered;
    if (registered === undefined)
      throw new RegistrationError("redis.register_function can only be called on FUNCTION LOAD command");
    const entry = readRegistration(lua, L);
    this.#registeredBytes += entry.name.length + (entry.description?.length ?? 0);
    if (this.#registeredBytes > this.parts.limitBytes()) throw new LuaOutOfMemory();
    const problem =
      validateName(entry.name) ??
      (registered.has(entry.name) ? "Function already exists in the library" : undefined);
    if (problem === undefined) registered.set(entry.name, entry);
    else {
      lua.api.luaL_unref(L, LUA_REGISTRYINDEX, entry.reference);
      throw new RegistrationError(problem);
    }
  }
}
