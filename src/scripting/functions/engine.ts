// FUNCTION and FCALL without the server around them. Libraries have an interpreter of their own, beside that of EVAL. While
// one is loaded it finds nothing but the table `redis`, with little in it; its functions find what scripts find.
//
// After a failure the interpreter is replaced, and each library runs again when one of its functions is next called.
import { ReplyError } from "../../resp/errors.ts";
import { LUA_REGISTRYINDEX, type Pointer } from "../lua/c-api.ts";
import { LuaOutOfMemory } from "../lua/lua-error.ts";
import type { HostFunction, Lua } from "../lua/lua.ts";
import { failureOf, OUT_OF_SCRIPT_MEMORY } from "../sandbox/failures.ts";
import type { Verdict } from "../sandbox/long-runs.ts";
import { type ScriptFailure, type ScriptStop, SUSPENDED } from "../sandbox/sandbox.ts";
import { pushError } from "../values/reply-values.ts";
import { World, type WorldParts } from "../world.ts";
import { Catalogue } from "./catalogue.ts";
import { type Library, type LibraryFunction, nameFault, readLibraryHead } from "./library.ts";
import { readRegistration, type Registration, RegistrationFault } from "./registration.ts";

/** Fields of `redis` that libraries find while they are loaded, beside `register_function`. */
const WHILE_LOADING = [
  "log",
  "LOG_DEBUG",
  "LOG_VERBOSE",
  "LOG_NOTICE",
  "LOG_WARNING",
  "REDIS_VERSION",
  "REDIS_VERSION_NUM",
];
/** Fields of `redis` that only scripts of EVAL have. */
const ONLY_EVAL = ["breakpoint", "debug", "replicate_commands"];

/** An interpreter with more memory is not kept for libraries to come. */
const KEPT_BYTES = 32 << 20;

const TIMEOUT: Verdict = { ends: "ERR FUNCTION LOAD timeout" };

interface FunctionWorld {
  readonly world: World;
  /** The globals of a library that is loaded, in Lua's registry. */
  readonly globals: number;
  /** The functions that are loaded in this interpreter, and their places in Lua's registry. */
  readonly references: Map<LibraryFunction, number>;
}

/** Whether loading has taken too long. */
type Deadline = () => boolean;
const NO_DEADLINE: Deadline = () => false;

export class FunctionEngine {
  #catalogue = new Catalogue();
  #opened: FunctionWorld | undefined;
  /** What the library that is loaded has registered; undefined = none is. */
  #registered: Map<string, Registration> | undefined;
  /** The size of their names and descriptions, which are copied out of the interpreter's memory. */
  #registeredBytes = 0;
  readonly #libraryOf = new WeakMap<LibraryFunction, Library>();
  /** A function has not ended: nothing else can run. */
  #isSuspended = false;
  /** Of the request at hand: where its keys begin and how many there are. */
  #keyAt = 0;
  #keyCount = 0;

  constructor(private readonly parts: WorldParts) {}

  get catalogue(): Catalogue {
    return this.#catalogue;
  }

  /** What the interpreter holds, bytes; 0 = there is none yet. */
  get memoryBytes(): number {
    return this.#opened?.world.memoryBytes ?? 0;
  }

  /** Adds the library of this text; returns its name. Throws a ReplyError, and all is as before. */
  load(code: Uint8Array, replaces: boolean, isOverdue = NO_DEADLINE): string {
    const library = this.#compile(code, replaces ? undefined : this.#catalogue, isOverdue);
    this.#join([library], replaces);
    return library.name;
  }

  /** Throws a ReplyError when `load` would, but for names of functions that are taken. */
  check(code: Uint8Array, isAdded: boolean): void {
    this.#forget(this.#compile(code, isAdded ? this.#catalogue : undefined, NO_DEADLINE));
  }

  /** Adds the libraries of all these texts, or none of them: then a ReplyError is thrown. */
  restore(
    codes: Iterable<Uint8Array>,
    policy: "flush" | "append" | "replace",
    isOverdue = NO_DEADLINE,
  ): void {
    const added = new Catalogue();
    try {
      for (const code of codes) {
        const library = this.#compile(code, added, isOverdue);
        try {
          added.add([library], false);
        } catch (error) {
          this.#forget(library);
          throw error;
        }
      }
    } catch (error) {
      for (const library of added.libraries) this.#forget(library);
      throw error;
    }
    if (policy !== "flush") return this.#join([...added.libraries], policy === "replace");
    this.#replace(added);
  }

  /** False = there is no such library. */
  delete(name: string): boolean {
    const library = this.#catalogue.library(name);
    if (library === undefined) return false;
    this.#catalogue.remove(library);
    this.#forget(library);
    return true;
  }

  /** Forgets all libraries. Their interpreter stays unless it has become large: its memory never shrinks. */
  clear(): void {
    this.#replace(new Catalogue());
    if (this.#opened === undefined || this.#isSuspended) return;
    const { sandbox } = this.#opened.world;
    if (sandbox.lua.bytes.length > KEPT_BYTES) this.#opened = undefined;
    else sandbox.collectGarbage();
  }

  #replace(catalogue: Catalogue): void {
    for (const library of this.#catalogue.libraries) this.#forget(library);
    this.#catalogue = catalogue;
  }

  /**
   * Runs a function; `reply` is to follow unless it fails.
   * @param keyAt argument that is the first of `keyCount` keys; those behind them are its other arguments
   */
  run(called: LibraryFunction, keyAt: number, keyCount: number): ScriptStop | undefined {
    this.#keyAt = keyAt;
    this.#keyCount = keyCount;
    const reference = this.#opened?.references.get(called) ?? this.#reload(called);
    if (typeof reference !== "number") return reference;
    return this.#noted(this.#opened!.world.run(reference, this.#prepare, 2));
  }

  /** Runs the function's library in the current interpreter. Returns the function's place in Lua's registry. */
  #reload(called: LibraryFunction): number | ScriptFailure {
    const library = this.#libraryOf.get(called)!;
    try {
      // A library has no input, so it takes no longer than it did when it was accepted.
      this.#bind(library, this.#execute(library.code, NO_DEADLINE));
    } catch (error) {
      if (error instanceof ReplyError) return failureOf(error.message);
      throw error;
    }
    return (
      this.#opened!.references.get(called) ?? failureOf("ERR the library did not register the function again")
    );
  }

  #bind(library: Library, registered: ReadonlyMap<string, Registration>): void {
    for (const [name, entry] of library.functions) {
      this.#libraryOf.set(entry, library);
      const registration = registered.get(name);
      if (registration !== undefined) this.#opened!.references.set(entry, registration.reference);
    }
  }

  /** Goes on with the function that was suspended. */
  resume(): ScriptStop | undefined {
    return this.#noted(this.#opened!.world.resume());
  }

  #noted(stop: ScriptStop | undefined): ScriptStop | undefined {
    this.#isSuspended = stop === SUSPENDED;
    return stop;
  }

  /** Replies with what the function returned. */
  reply(): ScriptFailure | undefined {
    return this.#opened!.world.reply();
  }

  readonly #prepare: HostFunction = (L) => {
    const { world } = this.#opened!;
    const argAt = this.#keyAt + this.#keyCount;
    world.pushWords(L, this.#keyAt, argAt);
    world.pushWords(L, argAt, this.parts.args.count);
    return 2;
  };

  #join(libraries: readonly Library[], replaces: boolean): void {
    try {
      for (const library of this.#catalogue.add(libraries, replaces)) this.#forget(library);
    } catch (error) {
      for (const library of libraries) this.#forget(library);
      throw error;
    }
  }

  /** Its functions become garbage. */
  #forget({ functions }: Library): void {
    if (this.#opened === undefined) return;
    const { references, world } = this.#opened;
    for (const entry of functions.values()) {
      const reference = references.get(entry);
      references.delete(entry);
      if (reference !== undefined) world.sandbox.release(reference);
    }
  }

  /**
   * Makes a library of a text. Throws a ReplyError.
   * @param others may have none of the same name
   */
  #compile(code: Uint8Array, others: Catalogue | undefined, isOverdue: Deadline): Library {
    const { name } = readLibraryHead(code);
    if (others?.library(name) !== undefined) throw new ReplyError(`ERR Library '${name}' already exists`);
    const functions = this.#execute(code, isOverdue);
    const library = { name, code, functions };
    this.#bind(library, functions);
    return library;
  }

  /** Runs a library's code and returns the functions that it registered. Throws a ReplyError. */
  #execute(code: Uint8Array, isOverdue: Deadline): ReadonlyMap<string, Registration> {
    const { length } = readLibraryHead(code);
    // Clients are told before that the server is busy; a copy of our master's data comes again.
    if (this.#isSuspended) throw new ReplyError("BUSY a function is running");
    const { world, globals } = (this.#opened ??= this.#open());
    const { sandbox } = world;
    const reference = sandbox.compile(code.subarray(length), "@user_function");
    if (typeof reference === "string") throw new ReplyError(`ERR Error compiling function: ${reference}`);
    const functions = (this.#registered = new Map<string, Registration>());
    this.#registeredBytes = 0;
    sandbox.useGlobals(globals);
    const { longRuns } = sandbox;
    const { look } = longRuns;
    longRuns.look = () => (isOverdue() ? TIMEOUT : "goes on");
    const failure = sandbox.run(reference, () => 0) ?? sandbox.finish(() => 0); // it returns nothing of use
    longRuns.look = look;
    if (failure === SUSPENDED) throw new Error("a library was suspended while it was loaded");
    sandbox.useGlobals(undefined);
    this.#registered = undefined;
    sandbox.release(reference);
    if (failure === undefined && functions.size > 0 && !sandbox.isBroken) return functions;
    for (const registration of functions.values()) sandbox.release(registration.reference);
    if (failure === undefined && functions.size === 0) throw new ReplyError("ERR No functions registered");
    throw new ReplyError(`ERR Error registering functions: ${failure?.text ?? OUT_OF_SCRIPT_MEMORY}`);
  }

  #open(): FunctionWorld {
    let whileLoading = 0;
    const discard = (): void => (this.#opened = undefined);
    const world = new World(this.parts, discard, (L, lua) => {
      for (const name of ONLY_EVAL) {
        lua.api.lua_pushnil(L);
        lua.api.lua_setfield(L, -2, lua.name(name));
      }
      whileLoading = this.#loadingApi(L, lua);
    });
    return { world, globals: world.sandbox.singleGlobal("redis", whileLoading), references: new Map() };
  }

  /** Makes the table `redis` that libraries find, in Lua's registry; that of functions is on top of the stack. */
  #loadingApi(L: Pointer, lua: Lua): number {
    const { api } = lua;
    api.lua_createtable(L, 0, WHILE_LOADING.length + 1);
    lua.register(L, "register_function", this.#register);
    for (const name of WHILE_LOADING) {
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
      if (!(error instanceof RegistrationFault)) throw error;
      pushError(L, lua, `ERR ${error.message}`, false);
    }
    return lua.api.lua_error(L);
  };

  #add(lua: Lua, L: Pointer): void {
    const registered = this.#registered;
    if (registered === undefined)
      throw new RegistrationFault("redis.register_function can only be called on FUNCTION LOAD command");
    const entry = readRegistration(lua, L);
    this.#registeredBytes += entry.name.length + (entry.description?.length ?? 0);
    if (this.#registeredBytes > this.parts.limitBytes()) throw new LuaOutOfMemory();
    const fault =
      nameFault(entry.name) ??
      (registered.has(entry.name) ? "Function already exists in the library" : undefined);
    if (fault === undefined) registered.set(entry.name, entry);
    else {
      lua.api.luaL_unref(L, LUA_REGISTRYINDEX, entry.reference);
      throw new RegistrationFault(fault);
    }
  }
}
