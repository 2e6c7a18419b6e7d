// Tests that the sandbox catches every failure of the Lua interpreter, and lets exceptions from the server's
// code propagate.
import { expect, test } from "bun:test";
import { readModule } from "../../../src/engine/wasm-files.ts";
import type { HostFunction } from "../../../src/scripting/lua/lua.ts";
import { Sandbox, type ScriptStop } from "../../../src/scripting/sandbox/sandbox.ts";

const modules = new WebAssembly.Module(readModule("lua"));

/** Creates a sandbox in which scripts can call the global function `host`. */
const sandboxWith = (host: HostFunction): Sandbox =>
  new Sandbox(
    modules,
    () => 32 << 20,
    (lua, L) => lua.register(L, "host", host),
  );

function run(sandbox: Sandbox, script: string): ScriptStop | undefined {
  return sandbox.run(sandbox.compile(Buffer.from(script), "@test") as number, () => 0);
}

test("a WebAssembly trap aborts the script despite pcall, and marks the sandbox as broken", () => {
  const sandbox = sandboxWith((_, lua) => lua.api.lua_gettop(0x7ff00000));
  expect(run(sandbox, "pcall(host)")).toMatchObject({
    text: expect.stringMatching(/^ERR the Lua interpreter failed: .*bounds/),
  });
  expect(sandbox.isBroken).toBe(true);
});

test("a Lua error leaves the sandbox usable", () => {
  const sandbox = sandboxWith(() => 0);
  expect(run(sandbox, "error('no')")).toMatchObject({ text: "ERR test:1: no" });
  expect(sandbox.isBroken).toBe(false);
});

test("an exception from the server's code passes through", () => {
  const trap = new WebAssembly.RuntimeError("a bug in the engine");
  const sandbox = sandboxWith((L, lua) =>
    lua.inServer(L, () => {
      throw trap;
    }),
  );
  expect(() => run(sandbox, "pcall(host)")).toThrow(trap);
});

test("a nearly full stack overflows before the server's code is entered, never inside it", () => {
  const descend = (depth: number): number => (depth === 0 ? 0 : descend(depth - 1) + 1);
  let started = 0;
  let finished = 0;
  const sandbox = sandboxWith((L, lua) => {
    const callAtEveryDepth = (): number => {
      lua.inServer(L, () => {
        started++;
        descend(300);
        finished++;
      });
      return callAtEveryDepth() + 1;
    };
    return callAtEveryDepth();
  });
  const script =
    "local function f(n) if n == 0 then host() else ('a'):gsub('a', function() f(n - 1) end) end end f(20)";
  expect(run(sandbox, script)).toMatchObject({ text: "ERR stack overflow in the Lua interpreter" });
  expect(started).toBeGreaterThan(0);
  expect(finished).toBe(started);
});
