// The development server, `bun run dev --port 8001`: runs a node and restarts it whenever a source file
// changes. The WebAssembly engine is recompiled first if its sources changed. If compilation fails, the
// current node keeps running.
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { watch } from "node:fs";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));
/** Debounce delay. An editor saves in several steps, and git changes many files at once. */
const DEBOUNCE_MS = 200;
/** Time allowed for the node to save its data and exit. */
const GRACE_MS = 15_000;

let node: ChildProcess = start();
let timer: ReturnType<typeof setTimeout> | undefined;
/** Serializes restarts: a file change during a restart queues another restart. */
let restarted: Promise<void> = Promise.resolve();

function start(): ChildProcess {
  return spawn(process.execPath, [`${root}src/main.ts`, "server", ...process.argv.slice(2)], {
    stdio: "inherit",
  });
}

/**
 * Stops the node with SIGTERM. Sends SIGKILL after `GRACE_MS`, because a node that cannot save its data keeps
 * running after SIGTERM.
 */
async function end(): Promise<void> {
  if (node.exitCode !== null || node.signalCode !== null) return;
  const ended = once(node, "exit");
  node.kill();
  const killTimer = setTimeout(() => node.kill("SIGKILL"), GRACE_MS);
  await ended;
  clearTimeout(killTimer);
}

async function restart(): Promise<void> {
  const built = spawnSync(process.execPath, [`${root}src/tooling/setup.ts`], { stdio: "inherit" });
  if (built.status !== 0) return;
  await end();
  node = start();
}

for (const folder of ["src", "assembly"]) {
  watch(`${root}${folder}`, { recursive: true }, (_, file) => {
    if (file?.endsWith(".ts") !== true) return;
    clearTimeout(timer);
    timer = setTimeout(() => (restarted = restarted.then(restart)), DEBOUNCE_MS);
  });
}

for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, async () => {
    await restarted;
    await end();
    process.exit(0);
  });
}
