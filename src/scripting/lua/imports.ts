// The WebAssembly imports that the Lua interpreter's C runtime needs. They provide memory growth up to a
// limit, and setjmp/longjmp. There is no access to files, processes or the environment: all other imports
// return ENOSYS.
import type { LuaApi } from "./c-api.ts";

/**
 * Thrown to unwind from a Lua error to the enclosing protected call. It is a symbol because an Error would
 * capture a stack trace.
 */
const LONGJMP = Symbol("longjmp");

type Imports = Record<string, Record<string, (...args: number[]) => number | void>>;

const PAGE = 65536;
/** The "function not implemented" errno, negated as system calls return it. */
const ENOSYS = -52;

/**
 * Number of loop iterations in the interpreter's C code between two calls of `poll`. That many iterations
 * take a few milliseconds.
 */
export const POLL_INTERVAL = 1 << 20;

interface ImportHost {
  /** Returns the interpreter instance. Available only after instantiation. */
  instance(): { readonly api: LuaApi; readonly functions: WebAssembly.Table };
  /** Returns the limit for linear memory. At the limit, Lua raises "not enough memory". */
  limitBytes(): number;
  readonly runHostFunction: (L: number, index: number) => number;
  onMemoryGrown(): void;
  /** Called when the memory could not grow. */
  onGrowthFailed(): void;
  /**
   * Called every POLL_INTERVAL loop iterations of the C code, so that the server can abort a long library
   * call. It must not call into Lua, but may throw.
   */
  poll(): void;
  /**
   * Called when Lua raises an error outside any protected call. The interpreter cannot continue after such an
   * error.
   */
  panic(): never;
}

export function createImports(host: ImportHost): Imports {
  const missing = (): number => ENOSYS;
  const failGrowth = (): number => {
    host.onGrowthFailed();
    return 0;
  };
  /** Cache of C functions by function table index. These table entries never change. */
  const protectedCalls: ((L: number, data: number) => void)[] = [];
  const implemented = {
    // Emscripten's setjmp support: C code calls `f(L, data)` through this import, then checks whether a
    // longjmp ended the call.
    invoke_vii(f: number, L: number, data: number): void {
      const { api, functions } = host.instance();
      const stack = api.emscripten_stack_get_current();
      try {
        (protectedCalls[f] ??= functions.get(f))(L, data);
      } catch (error) {
        if (error !== LONGJMP) throw error;
        api["_emscripten_stack_restore"](stack);
        api.setThrew(1, 0);
      }
    },
    _emscripten_throw_longjmp(): never {
      throw LONGJMP;
    },
    emscripten_resize_heap(requested: number): number {
      const { memory } = host.instance().api;
      const requestedBytes = requested >>> 0;
      const limit = host.limitBytes();
      if (requestedBytes > limit) return failGrowth();
      const currentBytes = memory.buffer.byteLength;
      const next = Math.min(limit, Math.max(requestedBytes, currentBytes + (currentBytes >>> 2)));
      try {
        memory.grow(Math.ceil((next - currentBytes) / PAGE));
      } catch {
        return failGrowth();
      }
      host.onMemoryGrown();
      return 1;
    },
    emscripten_date_now: () => 0,
    // This import is repurposed for polling. The build patches the interpreter's long-running C loops to
    // call it periodically. The result is the number of loop iterations until the next call. The import's
    // only original caller is `os.execute`, which is not available to scripts.
    _emscripten_system(): number {
      host.poll();
      return POLL_INTERVAL;
    },
    // This import is repurposed for assembly/lua/host.ts. The C runtime never calls it, because
    // `environ_sizes_get` fails.
    environ_get: host.runHostFunction,
    exit: () => host.panic(),
  };
  const all = new Proxy<Imports[string]>(implemented, {
    get: (_, name) => Reflect.get(implemented, name) ?? missing,
  });
  return { env: all, wasi_snapshot_preview1: all };
}
