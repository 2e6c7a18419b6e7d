// Wraps one instance of the Lua 5.1 interpreter: its C API (`api`), its memory, and helpers for host
// functions (JavaScript functions that Lua can call). Strings are byte arrays, as in Lua.
//
// When Lua's memory grows, its views, such as `bytes`, are replaced. Read them again after any call
// into Lua.
import { SHALLOW_C_CALLS } from "../../../assembly/abi.ts";
import { bytesOf, byteText } from "../../base/byte-text.ts";
import {
  LUA_ERRMEM,
  LUA_GCCOUNT,
  LUA_GCCOUNTB,
  LUA_REGISTRYINDEX,
  type LuaApi,
  type Pointer,
} from "./c-api.ts";
import { createImports, POLL_INTERVAL } from "./imports.ts";
import { LuaError, LuaOutOfMemory } from "./lua-error.ts";
import { requireStackHeadroom } from "./stack-headroom.ts";
import { COPY_OVERRUN_BYTES, copyWords, type MemoryViews } from "./word-copy.ts";

/**
 * A JavaScript function that scripts can call. Its arguments are on the stack of `L`, starting at index 1. It
 * pushes its results and returns their count. To fail, it throws a LuaError or calls a C API function that
 * raises an error (luaL_argerror, lua_error, …). Both unwind the function with an exception, so it must
 * release any resources in a `finally` block.
 */
export type HostFunction = (L: Pointer, lua: Lua) => number;

/**
 * Size of the C stack, for recursive C code (pattern matching, sorting, the parser). The module's original stack contains
 * the static data of assembly/lua.
 */
const C_STACK_BYTES = 1 << 20;

/** The first byte of precompiled Lua bytecode. */
const ESCAPE = 27;
const SPACE = 32;

const UTF8 = new TextEncoder();

const SCRATCH_BYTES = 65_536;
/** Size of the state of assembly/lua/allocator.ts. */
const ALLOCATOR_BYTES = 140;

/**
 * Offset of the `lua_State` field that counts a thread's nested C calls. The count includes the C calls of
 * the threads that resumed this thread.
 */
export const C_CALLS = 52;

export class Lua {
  readonly api: LuaApi;
  /** The main thread. */
  readonly state: Pointer;
  /** The interpreter's memory, as bytes. */
  bytes = new Uint8Array(0);
  /** The interpreter's memory, as 32-bit words: index = address >> 2. */
  u32 = new Uint32Array(0);
  /** The interpreter's memory, as doubles: index = address >> 3. */
  f64 = new Float64Array(0);
  unaligned = new DataView(this.bytes.buffer);
  /** Address of a scratch word for the length output of C functions such as lua_tolstring. */
  readonly lengthAt: Pointer;
  /** The WebAssembly function table. A C function pointer is an index into this table. */
  readonly functions: WebAssembly.Table;
  /**
   * True while a script is calling the server's code. The flag stays true if that code throws. Such an
   * exception is a bug in the server and must stop the node. An exception thrown while the flag is false can
   * only have damaged the interpreter.
   */
  isInServer = false;
  /** True once an allocation has failed. */
  hasReachedLimit = false;
  /** True once a script may have changed state that later scripts see: cjson's options, or the random generator. */
  hasLibraryState = false;
  /**
   * Called every few milliseconds while a Lua library function runs, so that the server can abort a long
   * call. It must not call into Lua, but may throw.
   */
  onPoll: () => void = () => {};
  /** Number of loop iterations that host functions may run before the next call of `onPoll`. */
  #fuel = POLL_INTERVAL;
  readonly #names = new Map<string, Pointer>();
  /** The first host function is the hook. */
  readonly #hostFunctions: HostFunction[] = [() => 0];
  /** The function table index of `callHost`. */
  readonly #callHost: number;
  /**
   * The host function that `protectedCall` is running. `#protectedCallReference` is the Lua registry
   * reference to the closure that invokes this function.
   */
  #protectedFunction: HostFunction = () => 0;
  readonly #protectedCallReference: number;
  /** Buffer in Lua's memory through which short strings are passed to Lua. */
  readonly #scratch: Pointer;

  /**
   * @param limitBytes returns the interpreter's memory limit; called whenever the memory has to grow. At the
   * limit, Lua raises "not enough memory".
   */
  constructor(interpreter: WebAssembly.Module, limitBytes: () => number) {
    const { exports } = new WebAssembly.Instance(
      interpreter,
      createImports({
        instance: () => this,
        limitBytes,
        runHostFunction: (L, index) => this.#runHostFunction(L, index),
        onMemoryGrown: () => this.#refresh(),
        onGrowthFailed: () => (this.hasReachedLimit = true),
        poll: () => this.onPoll(),
        // A panic means out of memory: the only operations that can fail outside a protected call are
        // allocations, such as growing the stack of another thread.
        panic: () => {
          throw new LuaOutOfMemory();
        },
      }),
    );
    const api = (this.api = exports as unknown as LuaApi);
    this.functions = exports["__indirect_function_table"] as WebAssembly.Table;
    api.emscripten_stack_init();
    (exports["__wasm_call_ctors"] as () => void)();
    // Compiled C code assumes a 16-byte aligned stack. Without the alignment, printf loses digits.
    api["_emscripten_stack_restore"]((api.malloc(C_STACK_BYTES) + C_STACK_BYTES) & ~15);
    this.#refresh();
    this.lengthAt = api.malloc(8);
    this.#scratch = api.malloc(SCRATCH_BYTES + COPY_OVERRUN_BYTES);
    const allocator = api.malloc(ALLOCATOR_BYTES);
    this.bytes.fill(0, allocator, allocator + ALLOCATOR_BYTES);
    this.#callHost = this.addToTable(api.callHost);
    this.state = api.lua_newstate(this.addToTable(exports["reallocate"]), allocator);
    this.pushFunction(this.state, (L) => this.#protectedFunction(L, this));
    this.#protectedCallReference = api.luaL_ref(this.state, LUA_REGISTRYINDEX);
  }

  #refresh(): void {
    this.bytes = new Uint8Array(this.api.memory.buffer);
    this.u32 = new Uint32Array(this.api.memory.buffer);
    this.f64 = new Float64Array(this.api.memory.buffer);
    this.unaligned = new DataView(this.api.memory.buffer);
  }

  /**
   * Marks the start of a call from thread `L` into the server's code. Call `leaveServer` if that call returns
   * normally. A JavaScript stack overflow inside the server could leave a key half modified. If the stack is
   * nearly full, this method therefore throws the overflow error before the server is entered.
   * @param L the calling thread, or undefined if the call depth is unknown
   */
  enterServer(L: Pointer | undefined): void {
    if (L === undefined || this.bytes[L + C_CALLS]! > SHALLOW_C_CALLS) requireStackHeadroom();
    this.isInServer = true;
  }

  leaveServer(): void {
    this.isInServer = false;
  }

  /** Runs `call` between `enterServer` and `leaveServer`. */
  inServer<T>(L: Pointer | undefined, call: () => T): T {
    this.enterServer(L);
    const result = call();
    this.leaveServer();
    return result;
  }

  /**
   * Counts loop iterations of a host function, and calls `onPoll` once per POLL_INTERVAL iterations, as the
   * interpreter's C loops do.
   */
  spendFuel(iterations: number): void {
    for (this.#fuel -= iterations; this.#fuel <= 0; this.#fuel += POLL_INTERVAL) this.onPoll();
  }

  /**
   * Interns a NUL-terminated string and returns its address. The memory is never freed, so use this only for
   * constants and never for client input.
   */
  name(text: string): Pointer {
    const cached = this.#names.get(text);
    if (cached !== undefined) return cached;
    const encoded = UTF8.encode(text);
    const at = this.api.malloc(encoded.length + 1);
    if (at === 0) throw new LuaOutOfMemory();
    this.bytes.set(encoded, at);
    this.bytes[at + encoded.length] = 0;
    this.#names.set(text, at);
    return at;
  }

  /** Bytes used by Lua values, including uncollected garbage. */
  get usedBytes(): number {
    const { api, state } = this;
    return api.lua_gc(state, LUA_GCCOUNT, 0) * 1024 + api.lua_gc(state, LUA_GCCOUNTB, 0);
  }

  /** Reads the NUL-terminated string at an address, one character per byte. */
  textAt(at: Pointer): string {
    return byteText(this.bytes, at, this.bytes.indexOf(0, at));
  }

  static isBytecode(code: Uint8Array): boolean {
    return code[0] === ESCAPE;
  }

  /**
   * Compiles a chunk and pushes the resulting function, or the error message. Lua does not verify bytecode,
   * so bytecode is prefixed with a space: Lua then parses it as source and fails.
   * @returns LUA_OK or an error status
   */
  load(L: Pointer, code: Uint8Array, name: Pointer): number {
    const { api } = this;
    const isBytecode = Lua.isBytecode(code);
    const length = code.length + (isBytecode ? 1 : 0);
    const at = api.malloc(length);
    if (at === 0 && length > 0) {
      this.pushText(L, "not enough memory");
      return LUA_ERRMEM;
    }
    this.bytes[at] = SPACE;
    this.bytes.set(code, at + length - code.length);
    const status = api.luaL_loadbuffer(L, at, length, name);
    api.free(at);
    return status;
  }

  /** Pushes the bytes as a Lua string. */
  pushBytes(L: Pointer, bytes: Uint8Array): void {
    const at = this.#borrow(L, bytes.length);
    this.bytes.set(bytes, at);
    this.api.lua_pushlstring(L, at, bytes.length);
    if (bytes.length > SCRATCH_BYTES) this.api.lua_remove(L, -2);
  }

  /** Pushes `length` bytes of another memory, at the byte offset `from`, as a Lua string. */
  pushFrom(L: Pointer, source: MemoryViews, from: number, length: number): void {
    this.api.lua_pushlstring(L, this.#copyIn(L, source, from, length), length);
    if (length > SCRATCH_BYTES) this.api.lua_remove(L, -2);
  }

  /**
   * Like `pushFrom`, but stores the string at a 0-based index in the array part of a reachable table.
   * @param table the table's address
   */
  storeFrom(
    L: Pointer,
    table: Pointer,
    index: number,
    source: MemoryViews,
    from: number,
    length: number,
  ): void {
    this.api.storeString(L, table, index, this.#copyIn(L, source, from, length), length);
    if (length > SCRATCH_BYTES) this.api.lua_settop(L, -2);
  }

  #copyIn(L: Pointer, source: MemoryViews, from: number, length: number): Pointer {
    const at = this.#borrow(L, length);
    copyWords(source, from, this, at, length);
    return at;
  }

  /**
   * Returns temporary space for a string. Above SCRATCH_BYTES, it pushes a userdata block, which the caller must
   * remove. Lua collects the block even if allocating the string fails.
   */
  #borrow(L: Pointer, length: number): Pointer {
    return length > SCRATCH_BYTES ? this.api.lua_newuserdata(L, length + COPY_OVERRUN_BYTES) : this.#scratch;
  }

  /** Pushes a string that has one character per byte. */
  pushByteText(L: Pointer, text: string): void {
    if (text.length > SCRATCH_BYTES) return this.pushBytes(L, bytesOf(text));
    for (let i = 0; i < text.length; i++) this.bytes[this.#scratch + i] = text.charCodeAt(i);
    this.api.lua_pushlstring(L, this.#scratch, text.length);
  }

  /** Pushes a string, encoded as UTF-8. */
  pushText(L: Pointer, text: string): void {
    this.pushBytes(L, UTF8.encode(text));
  }

  /**
   * Returns the bytes of the string or number at `index`, or undefined for other types. The view is valid
   * until the next call into Lua. A number is converted to a string in place, which breaks lua_next if the
   * number is a key.
   */
  readBytes(L: Pointer, index: number): Uint8Array | undefined {
    const at = this.api.lua_tolstring(L, index, this.lengthAt);
    return at === 0 ? undefined : this.bytes.subarray(at, at + this.u32[this.lengthAt >>> 2]!);
  }

  /**
   * Returns a host function's string argument, valid until the next call into Lua. Raises "bad argument" for
   * other types.
   */
  checkBytes(L: Pointer, argument: number): Uint8Array {
    const at = this.api.luaL_checklstring(L, argument, this.lengthAt);
    return this.bytes.subarray(at, at + this.u32[this.lengthAt >>> 2]!);
  }

  /** Pushes a host function. Each call adds the function permanently, so use this only during setup. */
  pushFunction(L: Pointer, run: HostFunction): void {
    this.pushClosure(L, this.addFunction(run), 0);
  }

  /** Adds a host function permanently. Returns its index, which `pushClosure` can use repeatedly. */
  addFunction(run: HostFunction): number {
    return this.#hostFunctions.push(run) - 1;
  }

  /**
   * Like lua_pushcclosure, for a host function.
   * @param routine a C function of assembly/lua that handles common calls itself; only during setup
   */
  pushClosure(L: Pointer, index: number, upvalues: number, routine?: unknown): void {
    this.api.lua_pushlightuserdata(L, index);
    this.api.lua_pushcclosure(
      L,
      routine === undefined ? this.#callHost : this.addToTable(routine),
      upvalues + 1,
    );
  }

  /** Returns true for a host function, and for a C function of assembly/lua. Both are at the end of the function table. */
  isHostFunction(L: Pointer, index: number): boolean {
    return this.api.lua_tocfunction(L, index) >= this.#callHost;
  }

  #runHostFunction(L: Pointer, index: number): number {
    try {
      return this.#hostFunctions[index]!(L, this);
    } catch (error) {
      if (error instanceof LuaError) this.#raise(L, error);
      // Rethrow other exceptions. An error that the C API raised is also a JavaScript exception, and Lua's
      // enclosing protected call catches it. Any other exception unwinds the whole interpreter.
      throw error;
    }
  }

  /**
   * Calls a host function in protected mode, so that a Lua error aborts only that function. Even pushing a
   * string needs this protection, because memory can run out. Pops `args` arguments, and pushes the error
   * if there is one.
   * @returns LUA_OK or an error status
   */
  protectedCall(L: Pointer, run: HostFunction, args = 0): number {
    const { api } = this;
    this.#protectedFunction = run;
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, this.#protectedCallReference);
    if (args > 0) api.lua_insert(L, -1 - args);
    return api.lua_pcall(L, args, 0, 0);
  }

  /** Adds a host function to the table on top of the stack. */
  register(L: Pointer, name: string, run: HostFunction): void {
    this.pushFunction(L, run);
    this.api.lua_setfield(L, -2, this.name(name));
  }

  /** Sets the interpreter's only hook function. Returns its function table index, for lua_sethook. */
  hook(run: (L: Pointer) => void): number {
    this.#hostFunctions[0] = (L) => {
      run(L);
      return 0;
    };
    return this.addToTable(this.api.callHook);
  }

  /** Appends a WebAssembly function to the function table and returns its index. Use this only during setup. */
  addToTable(run: unknown): number {
    const at = this.functions.grow(1);
    this.functions.set(at, run);
    return at;
  }

  #raise(L: Pointer, error: LuaError): never {
    const { api } = this;
    if (error.hasLocation) api.luaL_where(L, 1);
    this.pushText(L, error.message);
    if (error.hasLocation) api.lua_concat(L, 2);
    return api.lua_error(L);
  }
}
