// Prepares a source checkout: installs the packages in the lock file and compiles the WebAssembly modules
// (the keyspace engine and the Lua interpreter). Each step is skipped if its output is up to date. Content
// hashes decide what is up to date, because modification times are meaningless in a fresh checkout.
// Under Bun, it also bundles the dashboard's page.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { type FileLock, lockFile } from "../io/lock.ts";
import { commandOf, executable } from "../io/process.ts";
import { runtimeName } from "../io/runtime.ts";
import { patchLua } from "./lua/patch.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
/** The modules to compile: the target in asconfig.json, the entry file, and the output name in build/. */
const release = { target: "release", entry: "assembly/index.ts", name: "engine" };
const lua = { target: "lua", entry: "assembly/lua/index.ts", name: "lua" };
const debug = { target: "debug", entry: "assembly/debug/index.ts", name: "engine.debug" };

const STOCK_LUA = `${root}node_modules/wasmoon-lua5.1/dist/liblua5.1.wasm`;
/** The only build of the Lua interpreter that lua/patch.ts can patch. */
const LUA_SHA256 = "8293dd63b447c3f55ea5a5d0497ae84eb1eb9182fe7b2250ae02a1442c8d2c7b";

/**
 * Arguments that install the packages. Deno cannot read Bun's lock file. It still builds the same engine,
 * because package.json pins the compiler's version.
 */
const INSTALL =
  runtimeName === "Deno"
    ? ["install", "--no-lock", "--quiet"]
    : // Without --ignore-scripts, Bun would run the `prepare` script, which runs this file again.
      ["install", "--frozen-lockfile", "--ignore-scripts", "--silent"];

async function run([program = "", ...args]: readonly string[]): Promise<void> {
  const child = spawn(program, args, { cwd: root, stdio: ["ignore", 2, 2] });
  process.once("exit", () => child.kill()); // after a failure, the other compilers would leave files in build/
  const [code] = await once(child, "exit");
  if (code !== 0) {
    console.error(`setup: ${program} ${args.join(" ")} failed`);
    process.exit(1);
  }
}

let locking: Promise<FileLock> | undefined;

async function lockCheckout(): Promise<FileLock> {
  for (; ; await setTimeout(100)) {
    const lock = lockFile(`${root}bun.lock`);
    if (lock !== undefined) return lock;
  }
}

/** Resolves to true if this process must do a step. Another process may be doing it, so this waits for that one first. */
async function isNeeded(isDone: () => boolean): Promise<boolean> {
  if (isDone()) return false;
  await (locking ??= lockCheckout());
  return !isDone();
}

const hasText = (path: string, text: string): boolean =>
  existsSync(path) && readFileSync(path, "utf8") === text;

function checkLua(): void {
  const found = createHash("sha256").update(readFileSync(STOCK_LUA)).digest("hex");
  if (found === LUA_SHA256) return;
  console.error(
    `setup: ${STOCK_LUA} has the SHA-256 ${found}, but the patches need ${LUA_SHA256}. ` +
      "Delete node_modules to reinstall it. To upgrade Lua, see docs/contributors/lua-upgrade.md.",
  );
  process.exit(1);
}

function sourceHash(): string {
  const hash = createHash("sha256");
  for (const folder of ["assembly", "src/tooling/lua"]) {
    const files = readdirSync(`${root}${folder}`, { recursive: true, encoding: "utf8" });
    const sources = files.filter((file) => file.endsWith(".ts"));
    for (const file of sources.toSorted()) hash.update(file).update(readFileSync(`${root}${folder}/${file}`));
  }
  for (const file of ["asconfig.json", "bun.lock"]) hash.update(readFileSync(`${root}${file}`));
  return hash.digest("hex");
}

/**
 * Compiles a module unless it was already built from these sources. The release build also generates the type
 * declarations of its exports. The routines for Lua are linked into the interpreter.
 */
async function build({ target, entry, name }: typeof release, hash: string): Promise<void> {
  const wasm = `${root}build/${name}.wasm`;
  const stamp = `${root}build/${name}.hash`;
  if (!(await isNeeded(() => existsSync(wasm) && hasText(stamp, hash)))) return;
  mkdirSync(`${root}build`, { recursive: true });
  const fresh = `build/${name}.${process.pid}`;
  const types = target === "release" ? ["--bindings", "raw"] : [];
  const compiler = commandOf("node_modules/assemblyscript/bin/asc.js");
  await run([...compiler, entry, "--target", target, "--outFile", `${fresh}.wasm`, ...types]);
  const output = `${root}${fresh}.wasm`;
  if (target === "lua") writeFileSync(output, patchLua(readFileSync(STOCK_LUA), readFileSync(output)));
  // Replace the files atomically, because another process may be reading them.
  if (types.length > 0) {
    renameSync(`${root}${fresh}.d.ts`, `${root}build/${name}.d.ts`);
    rmSync(`${root}${fresh}.js`);
  }
  renameSync(output, wasm);
  writeFileSync(stamp, hash);
}

/**
 * True if the debug engine must be built: either `--debug` was given, or an earlier run built it and it must
 * stay up to date.
 */
const wantsDebug = process.argv.includes("--debug") || existsSync(`${root}build/${debug.name}.wasm`);
// A package installed from a registry contains compiled WebAssembly and no compiler. Only a checkout has the
// lock file.
if (existsSync(`${root}bun.lock`)) {
  const lock = createHash("sha256")
    .update(readFileSync(`${root}bun.lock`))
    .digest("hex");
  const installed = `${root}node_modules/.slotmesh-lock`;
  if (await isNeeded(() => hasText(installed, lock))) {
    console.error("installing packages and compiling the engine (first run only) ...");
    await run([executable, ...INSTALL]);
    writeFileSync(installed, lock);
  }
  checkLua();
  const hash = sourceHash();
  const modules = wantsDebug ? [release, lua, debug] : [release, lua];
  await Promise.all(modules.map((module) => build(module, hash)));
  (await locking)?.release();
}
// This needs a new process, because Bun does not find packages that were installed after it started.
if (runtimeName === "Bun") await run(commandOf("src/tooling/page.ts"));
