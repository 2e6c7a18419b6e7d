// The runtimes our server runs under. Node gets the bundle, as the package has it; Bun and Deno run the sources.
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));

export const RUNTIMES = ["bun", "deno", "node"] as const;
export type Runtime = (typeof RUNTIMES)[number];

/** What the servers of the tests run under, unless a test says otherwise. */
export const TESTED_RUNTIME = runtimeOf(process.env["SLOTMESH_TEST_RUNTIME"] ?? "bun");

/** For tests of backpressure and large values: Bun has its own sockets, Node and Deno share those of node:net. */
export const SOCKET_RUNTIMES: Runtime[] = [...new Set([TESTED_RUNTIME, "node" as const])];

function runtimeOf(name: string): Runtime {
  const runtime = RUNTIMES.find((each) => each === name);
  if (runtime === undefined) throw new Error(`SLOTMESH_TEST_RUNTIME is one of ${RUNTIMES.join(", ")}`);
  return runtime;
}

const DENO = "2.9.6";
/** The first that the package promises to run under. */
export const OLDEST_DENO = "2.0.0";
let deno: string | undefined;

/** Deno's program: that on PATH, or else the registry's. */
export function provideDeno(): string {
  deno ??= Bun.which("deno") ?? downloadDeno(DENO);
  return deno;
}

export function downloadDeno(version: string): string {
  const name = `deno@${version}`;
  const { status, stdout, stderr } = spawnSync("npx", ["-y", name, "eval", "console.log(Deno.execPath())"], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`'npx ${name}' failed:\n${stderr}`);
  return stdout.trim();
}

/** How a runtime runs a script of plain JavaScript. @param wants `gc`: the script collects garbage when it pleases */
export function commandOf(runtime: Runtime, script: string, wants?: "gc"): readonly string[] {
  const flag = wants === undefined ? [] : ["--expose-gc"];
  if (runtime === "deno")
    return [provideDeno(), "run", "-A", ...flag.map((each) => `--v8-flags=${each}`), script];
  return runtime === "bun" ? [process.execPath, ...flag, script] : ["node", ...flag, script];
}

/** How `slotmesh` begins under a runtime, or as the executable that `bun run build:exe` made. */
export function slotmesh(runtime: Runtime | "executable"): readonly string[] {
  if (runtime === "executable") return [`${ROOT}build/slotmesh`];
  return commandOf(runtime, `${ROOT}${runtime === "node" ? "dist/main.js" : "src/main.ts"}`);
}
