// Starts server processes for tests: slotmesh, and redis-server as the reference implementation.
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Scope } from "./cleanup.ts";
import { Client, type ConnectOptions } from "./client.ts";
import { eventually } from "./eventually.ts";
import { freePort, untilFree } from "./ports.ts";
import { type Child, run, spawn } from "./process.ts";
import { PEERS_DIRECTORY } from "./install/runtime-versions.ts";
import { type Runtime, slotmesh, TESTED_RUNTIME } from "./install/runtimes.ts";
import { tempDir } from "./temp.ts";
import type { TestCertificate } from "./tls.ts";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));
export { MAIN } from "./install/runtimes.ts";

export type Flags = Readonly<Record<string, string | number>>;

export interface StartOptions {
  readonly port?: number;
  readonly dir?: string;
  /** Passed to the server as `requirepass`, and used for the readiness check and by `connect`. */
  readonly password?: string;
  /** The user for the readiness check and for `connect`. With a user, `password` is not `requirepass`. */
  readonly username?: string;
  /** Makes `port` a TLS port. There is no plain port unless the flags have one. */
  readonly tls?: TestCertificate;
  /** Lines of a configuration file, which is passed as the first argument. */
  readonly config?: readonly string[];
  /** Time until the server must have loaded its data. Default: START_MS. */
  readonly startMs?: number;
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Hard limit on open files, including sockets. */
  readonly openFiles?: number;
  /**
   * Runs the server with its port number as its group ID. The firewall rules in breakable-network.ts identify
   * nodes by that ID.
   */
  readonly groupByPort?: boolean;
  /** Runtime of a slotmesh server. Default: SLOTMESH_TEST_RUNTIME, or Bun if that is not set. */
  readonly runtime?: Runtime | "executable";
}

/** Startup timeout, until the first PONG. Long enough for a busy machine. */
const START_MS = 40_000;
const ATTEMPTS = 5;

export class Server {
  constructor(
    readonly name: string,
    readonly port: number,
    readonly dir: string,
    readonly child: Child,
    private readonly scope: Scope,
    private readonly access: ConnectOptions = {},
  ) {}

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  async connect(options: ConnectOptions = {}): Promise<Client> {
    const client = await Client.open(this.port, { ...this.access, ...options });
    this.scope.defer(() => client.close());
    return client;
  }

  /** Pings the server once. Throws if it is not ready or if a different process listens on its port. */
  async ping(): Promise<void> {
    const client = await Client.open(this.port, this.access);
    try {
      const pong = await client.ask("PING");
      if (pong !== "PONG") throw new Error(`PING: ${JSON.stringify(pong)}`);
      const [, pid] = /^process_id:(\d+)/m.exec(await client.text("INFO", "server")) ?? [];
      if (Number(pid) !== this.child.pid)
        throw new Error(`a different process (PID ${pid}) listens on port ${this.port}`);
    } finally {
      client.close();
    }
  }

  async stop(signal?: NodeJS.Signals): Promise<void> {
    await this.child.stop(signal);
  }

  /** Number of open files, including sockets. Linux only. */
  get openFileCount(): number {
    return readdirSync(`/proc/${this.child.pid}/fd`).length;
  }
}

/**
 * Default flags of real servers: loopback only, and no persistence. Like slotmesh, the server starts a full
 * sync at once. Its own default is to wait five seconds.
 */
export const REDIS_FLAGS: Flags = {
  bind: "127.0.0.1",
  save: "",
  appendonly: "no",
  "enable-debug-command": "yes",
  "repl-diskless-sync-delay": 0,
};

/** Starts Redis 8.8, the reference, on a free port and in a temporary directory. */
export function startRedis(scope: Scope, flags: Flags = {}, options: StartOptions = {}): Promise<Server> {
  const program = join(PEERS_DIRECTORY, "redis/bin/redis-server");
  return start(scope, "redis-server", [program], { ...REDIS_FLAGS, ...flags }, options);
}

/** Like `startRedis`, but starts Redis 7.0, which is a peer for files, replication and the cluster bus. */
export function startRedis7(scope: Scope, flags: Flags = {}, options: StartOptions = {}): Promise<Server> {
  return start(scope, "redis-server", ["redis-server"], { ...REDIS_FLAGS, ...flags }, options);
}

/** Like `startRedis`, but runs `slotmesh server`. */
export function startSlotmesh(scope: Scope, flags: Flags = {}, options: StartOptions = {}): Promise<Server> {
  const base = { bind: "127.0.0.1", save: "", "enable-debug-command": "yes", "warm-up": "no" };
  const runtime = options.runtime ?? TESTED_RUNTIME;
  const engine = process.env["SLOTMESH_TEST_ENGINE"];
  const hasEngines = runtime === "bun" || runtime === "deno"; // the bundle and the executable lack the debug build of the engine
  const build = engine === undefined || !hasEngines ? {} : { engine };
  const command = [...slotmesh(runtime), "server"];
  return start(scope, "slotmesh", command, { ...base, ...build, ...flags }, options);
}

/**
 * Starts the server under test: slotmesh, or redis-server if SLOTMESH_SUBJECT=redis. Comparing Redis with
 * itself must show no differences, which validates the tests.
 */
export function startSubject(scope: Scope, flags: Flags = {}, options: StartOptions = {}): Promise<Server> {
  return subjectIsRedis() ? startRedis(scope, flags, options) : startSlotmesh(scope, flags, options);
}

export function subjectIsRedis(): boolean {
  return process.env["SLOTMESH_SUBJECT"] === "redis";
}

/**
 * Returns a command prefix that limits the number of open files. If `count` is undefined, the prefix is empty
 * and the current limit is inherited.
 */
export const withOpenFiles = (count: number | undefined): readonly string[] =>
  count === undefined ? [] : ["sh", "-c", `ulimit -n ${count}; exec "$@"`, "sh"];

/**
 * Runs `command` with `flags` appended, and waits until the server replies to PING. Uses a free port unless
 * `options.port` is set.
 */
export async function start(
  scope: Scope,
  name: string,
  command: readonly string[],
  flags: Flags,
  options: StartOptions,
): Promise<Server> {
  const dir = options.dir ?? tempDir(scope);
  const { username, password, tls } = options;
  for (let attempt = 1; ; attempt++) {
    const port = options.port ?? (await freePort());
    const settings = {
      ...(tls === undefined ? { ...flags, port } : { port: 0, ...tls.flags, ...flags, "tls-port": port }),
      dir,
      ...(password === undefined || username !== undefined ? {} : { requirepass: password }),
    };
    const args = Object.entries(settings).flatMap(([flag, value]) => [`--${flag}`, String(value)]);
    const file = join(dir, "server.conf");
    if (options.config !== undefined) writeFileSync(file, `${options.config.join("\n")}\n`);
    const limit = withOpenFiles(options.openFiles);
    // Changing the group ID clears the parent-death signal that `spawn` sets, so set it again.
    const group = ["setpriv", "--regid", String(port), "--clear-groups", "--pdeathsig", "KILL", "--"];
    const around = options.groupByPort === true ? [...group, ...limit] : limit;
    const whole = [...around, ...command, ...(options.config === undefined ? [] : [file]), ...args];
    const child = spawn(scope, whole, { cwd: dir, env: options.env ?? {} });
    const server = new Server(name, port, dir, child, scope, { username, password, tls: tls?.pem });
    try {
      await untilReady(server, options.startMs);
      return server;
    } catch (error) {
      await child.stop("SIGKILL");
      // Retry if another process took the port between our check that it was free and the server's bind.
      if (!/in use/i.test(child.output) || attempt === ATTEMPTS) throw error;
      if (options.port !== undefined) await untilFree(options.port);
    }
  }
}

async function untilReady(server: Server, timeoutMs = START_MS): Promise<void> {
  let ready = false;
  const attempt = async (): Promise<boolean> => {
    if (!server.child.isRunning) return true;
    await server.ping();
    ready = true;
    return true;
  };
  await eventually(attempt, timeoutMs, `${server.name} replies to PING on port ${server.port}`).catch(
    (error: unknown) => {
      throw new Error(`${String(error)}\n${server.child.output}`, { cause: error });
    },
  );
  if (ready) return;
  const { code, output } = await server.child.exited;
  throw new Error(`${server.name} exited with ${code} before it was ready:\n${output}`);
}

/** Runs redis-cli and returns its output. Throws on a nonzero exit code, unless `mayFail` is set. */
export async function redisCli(
  args: readonly (string | number)[],
  options: { stdin?: string; mayFail?: boolean; timeoutMs?: number } = {},
): Promise<string> {
  const command = ["redis-cli", ...args.map(String)];
  const ended = await run(
    command,
    options.stdin === undefined ? {} : { stdin: options.stdin },
    options.timeoutMs ?? 60_000,
  );
  if (ended.code !== 0 && options.mayFail !== true)
    throw new Error(`${command.join(" ")} exited with ${ended.code}:\n${ended.output}`);
  return ended.output;
}

/** Assigns all 16384 slots to a single node and waits for cluster_state:ok. */
export async function ownAllSlots(server: Pick<Server, "connect">): Promise<void> {
  const client = await server.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
  await eventually(
    async () => (await client.text("CLUSTER", "INFO")).includes("cluster_state:ok"),
    "cluster_state:ok",
  );
  client.close();
}
