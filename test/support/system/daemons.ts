// Cleans up daemonized processes after a test, whether it passes or fails. Daemons are not children of the
// test process, so a guard process finds them by a marker in their environment. Linux only.
import { once } from "node:events";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import type { Scope } from "../cleanup.ts";

/**
 * The shell script of the guard process. The script waits for EOF on standard input, which also occurs if the
 * test process dies. It then kills the marked processes until none is left.
 */
const GUARD = `cat > /dev/null
marked() { grep -las -- "$1" /proc/[0-9]*/environ | cut -d / -f 3; }
while pids=$(marked "$1"); [ -n "$pids" ]; do kill -9 $pids; done`;

/**
 * Returns the environment variables for a command that starts daemons. The daemons are killed when the scope
 * closes or this process exits.
 */
export function daemonEnvironment(scope: Scope): Readonly<Record<string, string>> {
  const mark = randomUUID();
  const guard = spawn("sh", ["-c", GUARD, "sh", `SLOTMESH_TEST=${mark}`], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const ended = once(guard, "exit");
  scope.defer(async () => {
    guard.stdin.end();
    await ended;
  });
  return { SLOTMESH_TEST: mark };
}
