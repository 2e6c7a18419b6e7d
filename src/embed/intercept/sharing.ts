// Implements the `share` setting. Child processes and worker threads preload the set-up line, and find the gateway
// to this thread's server in their environment.
import { Module } from "node:module";
import { Gateway } from "../../io/intercept/gateway.ts";
import { patch } from "../../io/intercept/patch.ts";
import { findRoute, ownListeners, type Route, table } from "../../io/intercept/routes.ts";
import { unhandledAction, warnOnce } from "../../io/intercept/unhandled.ts";
import { builtin, runtimeName } from "../../io/runtime.ts";
import { entryPath } from "./entry-path.ts";
import { type Parent, PARENT_VARIABLE } from "./parent.ts";

type Environment = Record<string, string | undefined>;
type NodeSpawn = (this: unknown, options: { readonly envPairs?: readonly string[] }) => unknown;
type BunSpawn = (...args: { readonly env?: Environment }[]) => unknown;

interface WorkerOptions {
  /** The symbol is `SHARE_ENV`. */
  readonly env?: Environment | symbol;
  readonly execArgv?: readonly string[];
  readonly preload?: string | readonly string[];
}

/** Deno reads `NODE_OPTIONS` too. Bun accepts quotes only around a whole argument. */
const preloadFlags = (): [string, string][] => [
  ["NODE_OPTIONS", `--require ${JSON.stringify(entryPath())}`],
  ["BUN_OPTIONS", JSON.stringify(`--preload=${entryPath()}`)],
];

/** Jest gives each test file a copy of `process`, but node:child_process reads the original. */
const environments = (): Environment[] => [
  process.env,
  builtin("node:vm").runInThisContext("process.env") as Environment,
];

export function removeSharingVariables(env: Environment): void {
  delete env[PARENT_VARIABLE];
  for (const [name, flag] of preloadFlags()) {
    const rest = env[name]?.replace(flag, "").trim();
    if (rest) env[name] = rest;
    else delete env[name];
  }
}

export class Sharing {
  readonly #gateway: Gateway;
  readonly #environments = environments();
  readonly #undos: (() => void)[];

  /** Throws an Error if the process may not listen. */
  constructor(private readonly route: Route) {
    // A child may intercept further addresses, such as that of its own REDIS_URL.
    this.#gateway = new Gateway((host, port) => findRoute(host, port) ?? route);
    this.#undos = [...this.#hookSpawn(), ...this.#hookWorkers()];
    Module.syncBuiltinESMExports();
  }

  /** Updates the environment for the ways to start a child that have no hook, such as `spawnSync`. */
  publish(): void {
    for (const env of this.#environments) Object.assign(env, this.#variablesFor(env));
  }

  stop(): void {
    for (const undo of this.#undos) undo();
    this.#environments.forEach(removeSharingVariables);
    this.#gateway.close();
  }

  #variablesFor(env: Environment): Environment {
    const { port, secret } = this.#gateway;
    const [addresses, listeners] = [[...table.urlAddresses], [...ownListeners]];
    const parent: Parent = { port, secret, addresses, listeners, choices: this.route.choices ?? {} };
    const variables: Environment = { [PARENT_VARIABLE]: JSON.stringify(parent) };
    for (const [name, flag] of preloadFlags())
      if (!env[name]?.includes(flag)) variables[name] = `${flag} ${env[name] ?? ""}`.trim();
    return variables;
  }

  #extend(env: Environment): Environment {
    return { ...env, ...this.#variablesFor(env) };
  }

  /** Covers a child whose `env` option omits this process's variables. */
  #hookSpawn(): (() => void)[] {
    const extend = this.#extend.bind(this);
    if (runtimeName === "Bun")
      return ["spawn", "spawnSync"].map((name) =>
        patch<BunSpawn>(Bun, name, (spawn) => (first, second) => {
          const options = Array.isArray(first) ? { ...second, cmd: first } : first;
          return spawn({ ...options, env: extend(options?.env ?? process.env) });
        }),
      );
    const withVariables = (spawn: NodeSpawn): NodeSpawn =>
      function (options) {
        const given = Object.fromEntries((options.envPairs ?? []).map((pair) => pair.split(/(?<=.)=(.*)/s)));
        const envPairs = Object.entries(extend(given)).map((entry) => entry.join("="));
        return spawn.call(this, Object.assign(options, { envPairs }));
      };
    return [patch(builtin("node:child_process").ChildProcess.prototype, "spawn", withVariables)];
  }

  /** Deno cannot preload a module in a worker. Under Bun, an earlier import of `Worker` keeps the original class. */
  #hookWorkers(): (() => void)[] {
    const withPreload = (Native: () => object): (() => object) =>
      new Proxy(Native, {
        construct: (_, [file, options], subclass) => {
          if (runtimeName === "Deno") warnOfWorker();
          const worker = Reflect.construct(
            Native,
            [file, this.#workerOptions(options ?? {})],
            subclass,
          ) as object;
          preloaded.add(Reflect.get(worker, "threadId"));
          return worker;
        },
      });
    const preloaded = new Set<unknown>();
    const onWorker = ({ threadId }: { threadId: number }): unknown =>
      preloaded.delete(threadId) || warnOfWorker();
    const undos = [patch(builtin("node:worker_threads"), "Worker", withPreload)];
    if (runtimeName === "Node") return undos;
    process.on("worker", onWorker);
    return [...undos, patch(globalThis, "Worker", withPreload), () => void process.off("worker", onWorker)];
  }

  /** Node applies `NODE_OPTIONS` to a worker only if the options have `env` or `execArgv`. */
  #workerOptions(options: WorkerOptions): WorkerOptions {
    const { env = process.env, execArgv = moduleFlags(), preload = [] } = options;
    const inherited = typeof env === "symbol" ? { execArgv } : { env: this.#extend(env) };
    return { ...options, ...inherited, preload: [entryPath(), preload].flat() };
  }
}

/** Returns this process's flags for loading modules, with their values. A worker rejects many other flags. */
const moduleFlags = (): string[] =>
  process.execArgv.filter((word, i, words) =>
    /^(-[rC]|--(require|import|loader|conditions|experimental-))/.test(
      word.startsWith("-") ? word : words[i - 1]!,
    ),
  );

function warnOfWorker(): void {
  if (unhandledAction() !== "bypass")
    warnOnce(
      `${runtimeName} cannot preload this worker. It shares the server only if it imports slotmesh/intercept.`,
    );
}
