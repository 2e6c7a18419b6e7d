// A build of the engine that is not there yet is compiled where it is asked for first, if this is a checkout. From then on
// setup.ts keeps it up to date.
import { type EngineBuild, MODULE_NAMES } from "../engine/binary.ts";
import { checkout, moduleFile } from "../engine/wasm-files.ts";
import { runInForeground, runToEnd } from "../io/children.ts";
import { exists } from "../io/disk.ts";
import { commandOf, ownCommand } from "../io/process.ts";
import { runtimeName } from "../io/runtime.ts";

/** Sees to it that a build of the engine is there, where it can be made. */
export function provideEngine(build: EngineBuild): void {
  if (checkout === undefined || exists(moduleFile(MODULE_NAMES[build]))) return;
  runToEnd([...commandOf(`${checkout}src/setup.ts`), ...(build === "debug" ? ["--debug"] : [])]);
}

/** True under Deno in a checkout whose packages setup.ts has not installed yet. Bun fetches missing packages by itself. */
export function lacksPackages(): boolean {
  if (runtimeName !== "Deno" || checkout === undefined) return false;
  return exists(`${checkout}bun.lock`) && !exists(`${checkout}node_modules/.slotmesh-lock`);
}

/**
 * Installs the packages, then runs this command line in a new process: Deno resolves all imports at startup and does not
 * retry those that failed.
 * @returns the exit code
 */
export async function setUpAndRerun(args: readonly string[]): Promise<number> {
  runToEnd(commandOf(`${checkout}src/setup.ts`));
  return lacksPackages() ? 1 : await runInForeground([...ownCommand(), ...args]);
}
