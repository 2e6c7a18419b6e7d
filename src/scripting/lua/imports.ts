// What Lua's C library asks of the world around it. It gets memory, up to a limit, and a way to unwind; there are no
// files, no programs and no environment for it.
import type { LuaApi } from "./c-api.ts";

/** What a Lua error throws to get back to the protected call around it. No Error, as that would note a stack each time. */
const LONGJMP = Symbol("longjmp");

type Imports = Record<string, Record<string, (...args: number[]) => number | void>>;

const PAGE = 65536;
/** Errno of what is not there, negated, as system calls return it. */
const ENOSYS = -52;

/** Loop iterations between two polls: a few milliseconds. */
export const POLL_INTERVAL = 1 << 20;

interface World {
  /** Who is asking; there is one once the module has begun to run. */
  instance(): { readonly api: LuaApi; readonly functions: WebAssembly.Table };
  /** Linear memory never grows beyond; Lua raises "not enough memory" instead. */
  limitBytes(): number;
  grown(): void;
  /** Called when the memory could not grow. */
  refused(): void;
  /** Called every POLL_INTERVAL loop iterations of the C code. It must not call into Lua, but may throw. */
  poll(): void;
  /** Called when Lua raises an error outside any protected call, after which it cannot continue. */
  panic(): never;
}

export function importsOf(world: World): Imports {
  const missing = (): number => ENOSYS;
  const refuse = (): number => {
    world.refused();
    return 0;
  };
  /** C functions by their place in the table, which never changes. */
  const protectedCalls: ((L: number, data: number) => void)[] = [];
  const known = {
    // setjmp: C code runs `f(L, data)` here and looks afterwards whether a longjmp ended it.
    invoke_vii(f: number, L: number, data: number): void {
      const { api, functions } = world.instance();
      const stack = api.stackSave();
      try {
        (protectedCalls[f] ??= functions.get(f))(L, data);
      } catch (error) {
        if (error !== LONGJMP) throw error;
        api.stackRestore(stack);
        api.setThrew(1, 0);
      }
    },
    _emscripten_throw_longjmp(): never {
      throw LONGJMP;
    },
    emscripten_memcpy_js(to: number, from: number, length: number): void {
      new Uint8Array(world.instance().api.memory.buffer).copyWithin(to, from, from + length);
    },
    emscripten_resize_heap(asked: number): number {
      const { memory } = world.instance().api;
      const wanted = asked >>> 0;
      const limit = world.limitBytes();
      if (wanted > limit) return refuse();
      const held = memory.buffer.byteLength;
      const next = Math.min(limit, Math.max(wanted, held + (held >>> 2)));
      try {
        memory.grow(Math.ceil((next - held) / PAGE));
      } catch {
        return refuse();
      }
      world.grown();
      return 1;
    },
    emscripten_date_now: () => 0,
    // Only `os.clock` would call this import, and scripts have no `os`. The patched loops call it for fuel (compile.ts).
    _emscripten_get_now_is_monotonic(): number {
      world.poll();
      return POLL_INTERVAL;
    },
    exit: () => world.panic(),
  };
  const all = new Proxy<Imports[string]>(known, { get: (_, name) => Reflect.get(known, name) ?? missing });
  return { env: all, wasi_snapshot_preview1: all };
}
