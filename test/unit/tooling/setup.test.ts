// Tests src/tooling/setup.ts in a checkout that has a mock compiler.
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const source = fileURLToPath(new URL("../../../src", import.meta.url));
const STOCK_LUA = "node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm";

/** The allocator fails to compile. The engine's compiler writes its output only if it outlives the setup. */
const COMPILER = `
const { existsSync, writeFileSync } = require("node:fs");
const { argv, ppid } = process;
if (argv.includes("lua")) setInterval(() => existsSync("started") && process.exit(1), 10);
else {
  writeFileSync("started", "");
  setInterval(() => {
    if (process.ppid === ppid) return;
    writeFileSync(argv[argv.indexOf("--outFile") + 1], "");
    process.exit(0);
  }, 10);
}`;

function startSetup(lua: Uint8Array) {
  const dir = tempDir(scope);
  const files = {
    "assembly/index.ts": "",
    "asconfig.json": "",
    "bun.lock": "",
    "node_modules/.slotmesh-lock": createHash("sha256").digest("hex"),
    "node_modules/assemblyscript/bin/asc.js": COMPILER,
    [STOCK_LUA]: lua,
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(`${dir}/${path}`), { recursive: true });
    writeFileSync(`${dir}/${path}`, text);
  }
  for (const path of ["tooling/setup.ts", "tooling/lua"])
    cpSync(`${source}/${path}`, `${dir}/src/${path}`, { recursive: true });
  symlinkSync(`${source}/io`, `${dir}/src/io`);
  const setup = Bun.spawn([process.execPath, "src/tooling/setup.ts"], { cwd: dir, stderr: "pipe" });
  return { dir, setup };
}

test("a Lua binary with one changed byte fails the setup", async () => {
  const lua = readFileSync(`${source}/../${STOCK_LUA}`);
  lua[lua.length - 1]! ^= 1;
  const { setup } = startSetup(lua);
  expect(await new Response(setup.stderr).text()).toContain("liblua5.1.wasm has the SHA-256");
  expect(await setup.exited).toBe(1);
});

test("a failed compilation stops the other compilers, and leaves no file", async () => {
  const { dir, setup } = startSetup(readFileSync(`${source}/../${STOCK_LUA}`));
  // The compilers share standard error, so it ends only when all of them have exited.
  expect(await new Response(setup.stderr).text()).toMatch(/^setup: .* --target lua .* failed\n$/);
  expect(await setup.exited).toBe(1);
  expect(readdirSync(`${dir}/build`)).toEqual([]);
});
