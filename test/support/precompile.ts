// Precompiles the `slotmesh` command to Bun bytecode. A test run starts thousands of servers, and a server that
// starts from bytecode needs a third of the CPU time of one that starts from the sources.
import { join } from "node:path";
import { SOURCE_MAIN } from "./install/runtimes.ts";

/**
 * Writes the program to `dir` and returns its path. Unlike the bundle in dist/, the program reads the
 * WebAssembly files from this checkout, so it can run the debug engine.
 */
export async function precompileMain(dir: string): Promise<string> {
  await Bun.build({
    entrypoints: [SOURCE_MAIN],
    outdir: dir,
    target: "bun",
    format: "cjs",
    bytecode: true,
  });
  return join(dir, "main.js");
}
