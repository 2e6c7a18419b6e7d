// Selects, loads and compiles the engine (the WebAssembly module that contains the keyspace), in its release
// or debug build.
import { stepChecks } from "../base/invariant.ts";
import { checkout, readModule } from "./wasm-files.ts";

/**
 * The `debug` build enables assertions and validates every value that a command touched (assembly/debug). It
 * is slower and is meant for tests and debugging.
 */
export type EngineBuild = "release" | "debug";

export const ENGINE_BUILDS: readonly EngineBuild[] = ["release", "debug"];

/** File name of each build, without the `.wasm` extension. */
export const MODULE_NAMES = { release: "engine", debug: "engine.debug" } as const satisfies Record<
  EngineBuild,
  string
>;

let chosen: EngineBuild = "release";
const compiled = new Map<EngineBuild, { readonly module: WebAssembly.Module; readonly bytes: Uint8Array }>();

/** Selects the build for all engines that this process creates from now on. */
export function chooseEngine(build: EngineBuild): void {
  chosen = build;
  stepChecks.areOn = build === "debug";
}

export function chosenEngine(): EngineBuild {
  return chosen;
}

export class EngineMissing extends Error {}

/**
 * Returns the compiled module of the selected build, which is cached. Throws EngineMissing, with build
 * instructions, if the file is missing.
 */
export function engineModule(): WebAssembly.Module {
  return compiled.getOrInsertComputed(chosen, () => {
    const bytes = read(chosen);
    return { module: new WebAssembly.Module(bytes), bytes };
  }).module;
}

/** Returns the bytes of the running module. The file on disk may have changed since it was loaded. */
export function engineBytes(): Uint8Array {
  return compiled.get(chosen)?.bytes ?? new Uint8Array(0);
}

function read(build: EngineBuild): Uint8Array<ArrayBuffer> {
  try {
    return readModule(MODULE_NAMES[build]);
  } catch {
    throw new EngineMissing(
      checkout === undefined
        ? `the ${build} engine is available only in a source checkout of slotmesh`
        : `the engine is not built: run src/tooling/setup.ts${build === "debug" ? " --debug" : ""} in ${checkout}, with Bun or Deno`,
    );
  }
}
