// Compiles selected AssemblyScript files of assembly/ into a separate WebAssembly module, so that tests can
// call functions that the full engine module does not export.
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { ROOT as root } from "../servers.ts";
import { sourcesBelow } from "../sources.ts";

const cache = `${tmpdir()}/slotmesh-parts-${process.getuid?.() ?? 0}`;

export interface Parts {
  readonly memory: WebAssembly.Memory;
  readonly bytes: Uint8Array;
  /** Calls a function that one of the files exports. */
  call(name: string, ...args: readonly (number | bigint)[]): number;
  /** Reads an exported global. */
  global(name: string): number;
}

/**
 * Compiles and instantiates `assembly/<name>.ts` for all names as one module. As in the engine, the first
 * 4096 bytes of memory are reserved for the fixed-address state that TypeScript and WebAssembly share.
 */
export function compileParts(...names: readonly string[]): Parts {
  const memory = new WebAssembly.Memory({ initial: 32, maximum: 65_536 });
  const instance = new WebAssembly.Instance(new WebAssembly.Module(readFileSync(compiled(names))), {
    env: { memory, grown: () => undefined, recallLoan: () => undefined },
  });
  return {
    memory,
    get bytes() {
      return new Uint8Array(memory.buffer);
    },
    call: (name, ...args) => (instance.exports[name] as (...args: unknown[]) => number)(...args),
    global: (name) => (instance.exports[name] as WebAssembly.Global).value as number,
  };
}

/** Returns the path of the compiled module. It is cached until a source file or asconfig.json changes. */
function compiled(names: readonly string[]): string {
  const hash = createHash("sha256").update(names.join());
  for (const file of ["asconfig.json", ...sourcesBelow("assembly")])
    hash.update(file).update(readFileSync(`${root}${file}`));
  const path = `${cache}/${hash.digest("hex")}.wasm`;
  if (existsSync(path)) return path;
  mkdirSync(cache, { recursive: true });
  const fresh = `${cache}/${process.pid}.wasm`;
  const options = ["--runtime", "stub", "--memoryBase", "4096", "-O3", "--noAssert"];
  const features = ["--enable", "simd", "--enable", "relaxed-simd", "--use", "abort="];
  const sources = names.map((name) => `assembly/${name}.ts`);
  const asc = ["node_modules/assemblyscript/bin/asc.js", ...sources, ...options, ...features, "-o", fresh];
  const done = spawnSync(process.execPath, asc, { cwd: root, encoding: "utf8" });
  if (done.status !== 0) throw new Error(`asc ${sources.join(" ")}: ${done.stderr}${done.stdout}`);
  renameSync(fresh, path);
  return path;
}
