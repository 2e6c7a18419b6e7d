// Implements the `share` setting. Child processes and worker threads preload `slotmesh/intercept`, and find the gateway
// to this thread's server in their environment.
import { Gateway } from "../../io/intercept/gateway.ts";
import {
  findMemoryHost,
  findRoute,
  LOOPBACK,
  ownListeners,
  type Route,
  table,
} from "../../io/intercept/routes.ts";
import { builtin, runtimeName } from "../../io/runtime.ts";
import { type Environment, hookChildren } from "./child-hooks.ts";
import { entryPath } from "./entry-path.ts";
import { type Parent, PARENT_VARIABLE } from "./parent.ts";
import { readVariable } from "./settings.ts";

/** Returns each variable with the flag that preloads the line. Deno reads `NODE_OPTIONS` too. */
const preloadFlags = (): [string, string][] => [
  ["NODE_OPTIONS", `--require ${JSON.stringify(entryPath())}`],
  ["BUN_OPTIONS", JSON.stringify(`--preload=${entryPath()}`)], // Bun accepts quotes only around a whole argument
];

/** Jest gives each test file a copy of `process`, but node:child_process reads the original. */
const environments = (): Environment[] => [
  process.env,
  builtin("node:vm").runInThisContext("process.env") as Environment,
];

function removeSharingVariables(env: Environment): void {
  delete env[PARENT_VARIABLE];
  for (const [name, flag] of preloadFlags()) {
    const rest = env[name]?.replace(flag, "").trim();
    if (rest) env[name] = rest;
    else delete env[name];
  }
}

const isInMemory = (listener: string): boolean => findMemoryHost(listener.split(" ")[0]!) !== undefined;

export class Sharing {
  readonly #gateway: Gateway;
  readonly #environments = environments();
  readonly #undos: (() => void)[];

  /** Throws an Error if the process may not listen. */
  constructor(private readonly route: Route) {
    // A child may intercept further addresses, such as that of its own REDIS_URL.
    this.#gateway = new Gateway((host, port) => findRoute(host, port) ?? route);
    this.#undos = hookChildren((env) => ({ ...env, ...this.#variablesFor(env) }));
    table.onListen = () => this.publish();
  }

  /** Updates the environment for the children that inherit it without a hook, such as those of `Bun.$`. */
  publish(): void {
    for (const env of this.#environments) Object.assign(env, this.#variablesFor(env));
  }

  stop(): void {
    table.onListen = undefined;
    for (const undo of this.#undos) undo();
    this.#environments.forEach(removeSharingVariables);
    this.#gateway.close();
  }

  #variablesFor(env: Environment): Environment {
    const { port, secret } = this.#gateway;
    const addresses = [...table.urlAddresses, ...[...ownListeners].filter(isInMemory)];
    const listeners = [...ownListeners].filter((each) => !isInMemory(each));
    const parent: Parent = {
      port,
      secret,
      addresses,
      listeners,
      choices: this.route.choices ?? {},
      pid: process.pid,
      isInRunnerWorker: isInRunnerWorker(),
    };
    const variables: Environment = { [PARENT_VARIABLE]: JSON.stringify(parent) };
    for (const [name, flag] of preloadFlags())
      if (!env[name]?.includes(flag)) variables[name] = `${flag} ${env[name] ?? ""}`.trim();
    return variables;
  }
}

/** True in a process in which `node --test` or `mocha --parallel` runs test files, and in its children. */
const isInRunnerWorker = (): boolean => ["NODE_TEST_CONTEXT", "MOCHA_WORKER_ID"].some(readVariable);

/** Returns the parent whose server this thread must use. A test file never uses the server of its runner or of another file. */
export function findParent(): Parent | undefined {
  const text = readVariable(PARENT_VARIABLE);
  if (text === "") return undefined;
  const parent = JSON.parse(text) as Parent;
  // Deno's test files share one environment, and another file may still need the variables.
  if (runtimeName === "Deno" && parent.pid === process.pid && !isDenoWorker()) return undefined;
  const isPreviousFile = ownListeners.has(`${LOOPBACK} ${parent.port}`);
  const isParentRunner = isInRunnerWorker() && !parent.isInRunnerWorker;
  if (!isPreviousFile && !isParentRunner && !isInSandbox()) return parent;
  removeSharingVariables(process.env);
  return undefined;
}

/** True in a Jest test file. A child's preload always runs in the main realm. */
const isInSandbox = (): boolean => builtin("node:vm").runInThisContext("Object") !== Object;

const isDenoWorker = (): boolean =>
  "WorkerGlobalScope" in globalThis || !builtin("node:worker_threads").isMainThread;
