// Runs src/tooling/setup.ts, which installs the packages and compiles the engine in a source checkout, if
// either is missing. An outdated engine is not detected: run the script again to rebuild it.
import { type EngineBuild, MODULE_NAMES } from "../engine/binary.ts";
import { checkout, moduleFile } from "../engine/wasm-files.ts";
import { runInForeground, runToEnd } from "../io/children.ts";
import { exists } from "../io/disk.ts";
import { commandOf, ownCommand } from "../io/process.ts";
import { runtimeName } from "../io/runtime.ts";

/** Compiles a build of the engine if it is missing. Does nothing outside a source checkout. */
export function provideEngine(build: EngineBuild): void {
  if (checkout === undefined || exists(moduleFile(MODULE_NAMES[build]))) return;
  runToEnd([...commandOf(`${checkout}src/tooling/setup.ts`), ...(build === "debug" ? ["--debug"] : [])]);
}

/**
 * Returns true under Deno in a checkout whose packages setup.ts has not installed yet. Bun fetches missing
 * packages by itself.
 */
export function lacksPackages(): boolean {
  if (runtimeName !== "Deno" || checkout === undefined) return false;
  return exists(`${checkout}bun.lock`) && !exists(`${checkout}node_modules/.slotmesh-lock`);
}

/**
 * Installs the packages, then runs this command line in a new process. A new process is needed because Deno
 * resolves all imports at startup and does not retry an import that failed.
 * @returns the exit code
 */
export async function setUpAndRerun(args: readonly string[]): Promise<number> {
  runToEnd(commandOf(`${checkout}src/tooling/setup.ts`));
  return lacksPackages() ? 1 : await runInForeground([...ownCommand(), ...args]);
}
