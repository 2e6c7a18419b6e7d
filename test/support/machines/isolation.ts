// Runs a test on several simulated machines. A process cannot move its threads into another network namespace,
// so the test runs in a second `bun test` process that has private network, mount and PID namespaces. That
// process has no route to the outside, and the kernel removes its interfaces, mounts and children when it exits.
import { test } from "bun:test";
import { chmodSync } from "node:fs";
import { Scope } from "../cleanup.ts";
import { ROOT } from "../servers.ts";
import { tempDir } from "../temp.ts";
import { Network } from "./network.ts";

/** In the second process, this variable contains the name of the test to run. */
const CHOSEN_TEST = "SLOTMESH_ISOLATED_TEST";
const PROGRAMS = ["ip", "unshare", "nsenter", "setpriv", "mount", "hostname", "dnsmasq"];
const DEFAULT_TIMEOUT_MS = 600_000;
/** Time for the second process to report its own timeout. */
const REPORT_MS = 30_000;

const ISOLATE = [
  ...(process.getuid?.() === 0 ? [] : ["unshare", "--map-root-user"]),
  ..."setpriv --pdeathsig KILL unshare --net --mount --pid --fork --kill-child --mount-proc".split(" "),
  // The shell is process 1 and reaps orphans.
  "sh",
  "-c",
  '"$@"; exit $?',
  "init",
];

export interface IsolationOptions {
  /** Default: 600 000. */
  readonly timeoutMs?: number;
  /** Further programs without which the test is skipped. */
  readonly programs?: readonly string[];
}

/** Returns the reason why a test cannot run here, or undefined if it can. */
function findObstacle(programs: readonly string[]): string | undefined {
  const missing = [...PROGRAMS, ...programs].filter((program) => Bun.which(program) === null);
  if (missing.length > 0) return `needs ${missing.join(", ")}`;
  const { success } = Bun.spawnSync([...ISOLATE, "ip", "link", "add", "probe", "type", "bridge"]);
  return success ? undefined : "needs root or user namespaces";
}

async function runIsolated(file: string, name: string, timeoutMs: number, scope: Scope): Promise<void> {
  const directory = tempDir(scope);
  chmodSync(directory, 0o755); // some tests start processes as another user
  const inherited = Object.entries(process.env).filter(([variable]) => !/_proxy$/i.test(variable));
  const filter = `--test-name-pattern=${name.replaceAll(/[^\w ]/g, ".")}$`;
  const child = Bun.spawn([...ISOLATE, process.execPath, "test", file, filter], {
    cwd: ROOT,
    env: { ...Object.fromEntries(inherited), [CHOSEN_TEST]: name, TMPDIR: directory },
    stdio: ["ignore", "inherit", "pipe"],
    timeout: timeoutMs + REPORT_MS,
    killSignal: "SIGKILL",
  });
  const [code, report] = await Promise.all([child.exited, new Response(child.stderr).text()]);
  if (code !== 0 || !/^ 1 pass$/m.test(report)) throw new Error(`exit status ${code}:\n${report}`);
}

/**
 * Declares a test that gets an empty network of its own. The test is skipped, with the reason in its name, if
 * this machine cannot create namespaces. The top level of the file runs in both processes.
 * @param file the calling test file: `import.meta.path`
 */
export function testOnMachines(
  file: string,
  name: string,
  body: (network: Network, scope: Scope) => Promise<void>,
  { timeoutMs = DEFAULT_TIMEOUT_MS, programs = [] }: IsolationOptions = {},
): void {
  const chosen = process.env[CHOSEN_TEST];
  const obstacle = chosen === undefined ? findObstacle(programs) : undefined;
  const inScope = (use: (scope: Scope) => Promise<void>) => async (): Promise<void> => {
    const scope = new Scope();
    await use(scope).finally(() => scope.close());
  };
  const outside = inScope((scope) => runIsolated(file, name, timeoutMs, scope));
  const inside = inScope(async (scope) => {
    const network = await Network.create(scope);
    try {
      await body(network, scope);
    } catch (error) {
      console.error(network.recentOutput());
      throw error;
    } finally {
      await network.killAll();
    }
  });
  if (obstacle !== undefined) test.skip(`${name} (${obstacle})`, outside);
  else if (chosen === undefined) test(name, outside, timeoutMs + 2 * REPORT_MS);
  else if (chosen === name) test(name, inside, timeoutMs);
}
