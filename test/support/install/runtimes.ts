// Command lines for running slotmesh under Bun, Deno and Node. Node runs the bundle in dist/, as published.
// Deno runs the sources. Bun runs the sources or their bytecode.
import { fileURLToPath } from "node:url";
import { provideRuntime } from "./runtime-versions.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

export const SOURCE_MAIN = `${ROOT}src/main.ts`;
/** The `slotmesh` command for Bun: the bytecode that run.ts built, or the sources if a file is run directly. */
export const MAIN = process.env["SLOTMESH_TEST_MAIN"] ?? SOURCE_MAIN;

export const RUNTIMES = ["bun", "deno", "node"] as const;
export type Runtime = (typeof RUNTIMES)[number];

/** The default runtime of test servers. */
export const TESTED_RUNTIME = runtimeOf(process.env["SLOTMESH_TEST_RUNTIME"] ?? "bun");

/**
 * Runtimes for tests of backpressure and large values. Deno is not added, because it uses node:net as Node
 * does, while Bun has its own socket API.
 */
export const SOCKET_RUNTIMES: Runtime[] = [...new Set([TESTED_RUNTIME, "node" as const])];

function runtimeOf(name: string): Runtime {
  const runtime = RUNTIMES.find((each) => each === name);
  if (runtime === undefined) throw new Error(`SLOTMESH_TEST_RUNTIME must be one of ${RUNTIMES.join(", ")}`);
  return runtime;
}

/** Returns the path of the Deno executable. Downloads Deno from npm if it is not on PATH. */
export const provideDeno = (): string => Bun.which("deno") ?? provideRuntime("deno");

/**
 * Returns the command that runs a script under a runtime. Pass "gc" as `wants` to expose the global `gc()`
 * function.
 */
export function commandOf(runtime: Runtime, script: string, wants?: "gc"): readonly string[] {
  const flag = wants === undefined ? [] : ["--expose-gc"];
  if (runtime === "deno")
    return [provideDeno(), "run", "-A", ...flag.map((each) => `--v8-flags=${each}`), script];
  return runtime === "bun" ? [process.execPath, ...flag, script] : ["node", ...flag, script];
}

/**
 * Returns the command that starts `slotmesh` under a runtime. For "executable", the command is the standalone
 * program that `bun run build:exe` builds.
 */
export function slotmesh(runtime: Runtime | "executable"): readonly string[] {
  if (runtime === "executable") return [`${ROOT}build/slotmesh`];
  return commandOf(runtime, { bun: MAIN, deno: SOURCE_MAIN, node: `${ROOT}dist/main.js` }[runtime]);
}
