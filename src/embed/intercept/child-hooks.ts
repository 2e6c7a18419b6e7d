// Adds the variables of sharing.ts to the environment of each new child process and worker thread, even if the
// caller gives the child an environment of its own.
import { Module } from "node:module";
import { patch } from "../../io/intercept/patch.ts";
import { unhandledAction, warnOnce } from "../../io/intercept/unhandled.ts";
import { builtin, runtimeName } from "../../io/runtime.ts";
import { entryPath } from "./entry-path.ts";

export type Environment = Record<string, string | undefined>;
/** Returns a copy of the environment, with the variables. */
type Extend = (env: Environment) => Environment;
type Undo = () => void;
type SpawnArgument = { readonly env?: Environment } | undefined;
type Spawn = (...args: SpawnArgument[]) => unknown;
type SetEnv = (this: unknown, env: Environment | undefined) => unknown;
type NodeSpawn = (this: unknown, options: { readonly envPairs?: readonly string[] }) => unknown;

interface WorkerOptions {
  /** The symbol is `SHARE_ENV`. */
  readonly env?: Environment | symbol | null;
  readonly execArgv?: readonly string[];
  readonly preload?: string | readonly string[];
}

export function hookChildren(extend: Extend): Undo[] {
  const hookSpawn = runtimeName === "Bun" ? enableBunSpawnHooks : hookNodeSpawn;
  const undos = [...hookSpawn(extend), ...hookWorkers(extend)];
  if (runtimeName === "Deno") undos.push(hookDenoCommand(extend));
  Module.syncBuiltinESMExports();
  return undos;
}

let extendForBun: Extend | undefined;

/** Must be called when the line loads, because `import { spawn } from "bun"` runs before the importer can call `configure`. */
export function installBunSpawnHooks(): void {
  for (const name of ["spawn", "spawnSync"])
    patch<Spawn>(Bun, name, (spawn) => (...args) => {
      if (extendForBun === undefined) return spawn(...args);
      const options = Array.isArray(args[0]) ? { ...args[1], cmd: args[0] } : args[0];
      return spawn({ ...options, env: extendForBun(options?.env ?? process.env) });
    });
}

function enableBunSpawnHooks(extend: Extend): Undo[] {
  extendForBun = extend;
  const withEnv = (setEnv: SetEnv): SetEnv =>
    function (env) {
      return setEnv.call(this, env && extend(env));
    };
  const shells = [Object.getPrototypeOf(Bun.$) as object, Bun.$.ShellPromise.prototype].map((owner) =>
    patch(owner, "env", withEnv),
  );
  return [...shells, () => void (extendForBun = undefined)];
}

function hookNodeSpawn(extend: Extend): Undo[] {
  const children = builtin("node:child_process");
  const withPairs = (spawn: NodeSpawn): NodeSpawn =>
    function (options) {
      const given = Object.fromEntries((options.envPairs ?? []).map((pair) => pair.split(/(?<=.)=(.*)/s)));
      const envPairs = Object.entries(extend(given)).map((entry) => entry.join("="));
      return spawn.call(this, Object.assign(options, { envPairs }));
    };
  const extendOptions = (each: SpawnArgument): SpawnArgument =>
    each?.env ? { ...each, env: extend(each.env) } : each;
  const withEnv =
    (spawn: Spawn): Spawn =>
    (...args) => {
      Object.assign(process.env, extend(process.env)); // a test may have replaced `NODE_OPTIONS`
      return spawn(...args.map(extendOptions));
    };
  return [
    patch(children.ChildProcess.prototype, "spawn", withPairs),
    ...["spawnSync", "execSync", "execFileSync"].map((name) => patch(children, name, withEnv)),
  ];
}

const hookDenoCommand = (extend: Extend): Undo =>
  patchConstructor<{ env?: Environment; clearEnv?: boolean }>(
    Reflect.get(globalThis, "Deno"),
    "Command",
    (create, options) =>
      create({ ...options, env: extend({ ...(!options.clearEnv && process.env), ...options.env }) }),
  );

/** Deno cannot preload a module in a worker. A module that has read `Worker` earlier may keep the original class. */
function hookWorkers(extend: Extend): Undo[] {
  const hookedIds = new Set<unknown>();
  const hook = (owner: object): Undo =>
    patchConstructor<WorkerOptions>(owner, "Worker", (create, options) => {
      if (runtimeName === "Deno") warnOfWorker();
      // Node applies `NODE_OPTIONS` to a worker only if the options have `env` or `execArgv`.
      const { env, execArgv = workerFlags(), preload = [] } = options;
      const inherited = typeof env === "symbol" ? { execArgv } : { env: extend(env ?? process.env) };
      const worker = create({ ...options, ...inherited, preload: [entryPath(), preload].flat() });
      hookedIds.add(Reflect.get(worker, "threadId"));
      return worker;
    });
  const onWorker = ({ threadId }: { threadId: number }): unknown =>
    hookedIds.delete(threadId) || warnOfWorker();
  const realProcess = builtin("node:vm").runInThisContext("process") as NodeJS.Process; // Jest has a copy
  realProcess.on("worker", onWorker);
  return [
    hook(builtin("node:worker_threads")),
    hook(globalThis),
    () => void realProcess.off("worker", onWorker),
  ];
}

/** Lets `construct` replace the options of a class whose constructor takes a file and options. */
function patchConstructor<Options>(
  owner: object,
  name: string,
  construct: (create: (options: Options) => object, given: Options) => object,
): Undo {
  const handler: ProxyHandler<() => object> = {
    construct: (Native, [file, given], subclass) =>
      construct((options) => Reflect.construct(Native, [file, options], subclass), given ?? {}),
  };
  return patch<() => object>(owner, name, (Native) => new Proxy(Native, handler));
}

/** Returns this process's flags for modules, features and warnings, with their values. A worker rejects many other flags. */
const workerFlags = (): string[] =>
  process.execArgv.filter((word, i, words) =>
    /^(-[rC]|--(require|import|loader|conditions|experimental-|enable-source-maps|no-deprecation|no-warnings))/.test(
      word.startsWith("-") ? word : words[i - 1]!,
    ),
  );

function warnOfWorker(): void {
  if (unhandledAction() !== "bypass")
    warnOnce(
      "share cannot preload this worker. Unless the worker imports slotmesh/intercept, it reaches the real Redis.",
    );
}
