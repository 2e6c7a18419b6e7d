// The process managers that run worker.mjs and replace a worker that exits.
import type { Scope } from "../../cleanup.ts";
import { succeeds } from "../../install/installs.ts";
import { writeFiles } from "../../install/linked-project.ts";
import { commandOf, type Runtime } from "../../install/runtimes.ts";
import { Child } from "../../process.ts";
import { tempDir } from "../../temp.ts";

export const WORKER_COUNT = 4;
const PM2 = "pm2@7.0.4";
/** PM2 stops waiting for a worker's start or exit after this time. */
const PM2_WAIT_MS = 60_000;
/** These variables disable the version checks, both daily and at the first start, and the monitoring agent. */
const PM2_OFFLINE = [
  "PM2_DISABLE_VERSION_CHECK",
  "PM2_DISCRETE_MODE",
  "PM2_NO_INTERACTION",
  "PM2_AGENT_ONLINE",
];

export interface Supervisor {
  readonly name: string;
  readonly child: Child;
  /** Replaces every worker. An old worker receives SIGINT once its replacement is ready. */
  reload(): Promise<unknown>;
}

export type StartSupervisor = (scope: Scope, project: string, port: number) => Promise<Supervisor>;

/** The cleanup kills the whole process group, which includes frozen workers. */
function spawnGroup(scope: Scope, command: readonly string[], cwd: string, port: number): Child {
  const env = { SERVER_PORT: String(port), WORKER_COUNT: String(WORKER_COUNT), DENO_NO_UPDATE_CHECK: "1" };
  const child = new Child(command, { cwd, env, stdin: "open", group: true });
  scope.defer(async () => {
    child.kill("SIGKILL");
    await child.exited;
  });
  return child;
}

export function nodeCluster(runtime: Runtime): StartSupervisor {
  return async (scope, project, port) => {
    const child = spawnGroup(scope, commandOf(runtime, "primary.mjs"), project, port);
    const reload = (): Promise<void> => {
      child.writeInput("\n");
      return child.waitForOutput("reloaded", undefined, child.output.length);
    };
    return { name: `workers under ${runtime}`, child, reload };
  };
}

export const pm2: StartSupervisor = async (scope, project, port) => {
  const dir = tempDir(scope);
  await succeeds(
    ["npm", "install", "--no-audit", "--ignore-scripts", "--prefer-offline", "--prefix", dir, PM2],
    dir,
  );
  const app = {
    name: "app",
    script: "worker.mjs",
    exec_mode: "cluster",
    instances: WORKER_COUNT,
    wait_ready: true,
    listen_timeout: PM2_WAIT_MS,
    kill_timeout: PM2_WAIT_MS,
  };
  writeFiles(project, { "pm2.json": { apps: [app] } });
  const env = ["env", `PM2_HOME=${dir}/home`, ...PM2_OFFLINE.map((name) => `${name}=true`)];
  const bin = `${dir}/node_modules/.bin`;
  return {
    name: PM2,
    // pm2-runtime runs the daemon in the foreground, so the daemon cannot outlive the test.
    child: spawnGroup(scope, [...env, `${bin}/pm2-runtime`, "--no-auto-exit", "pm2.json"], project, port),
    reload: () => succeeds([...env, `${bin}/pm2`, "reload", app.name], project),
  };
};
