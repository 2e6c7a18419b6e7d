// Runs `slotmesh proxy`: command line, signals, configuration reloads and worker processes.
import { enablePoller } from "../io/poller/process-poller.ts";
import { onParentExit, isTetheredChild } from "../io/children.ts";
import { every, nowMs } from "../io/clock.ts";
import { DiskError, refuseSpecialFile } from "../io/disk.ts";
import { allowOpenFiles } from "../io/open-files.ts";
import { exit, ignoreSignals, onSignal, ownCommand, printError, processId } from "../io/process.ts";
import { runtime } from "../io/runtime.ts";
import { openSockets } from "../io/sockets.ts";
import { readSettingsFile } from "./config/file.ts";
import type { PoolSettings } from "./config/settings.ts";
import { WatchedFiles } from "./config/watched-files.ts";
import { StartError } from "../io/serving/start-error.ts";
import { Log } from "../io/serving/log.ts";
import { VERSION } from "../config/version.ts";
import { Proxy } from "./proxy.ts";
import { serveCounters, Workers } from "./workers.ts";

const USAGE_ERROR = "expected one configuration file and an optional --port: see slotmesh proxy --help";
/** Ignored, because Twemproxy's operators send these signals to control its log. */
const TWEMPROXY_SIGNALS = ["SIGUSR1", "SIGUSR2", "SIGTTIN", "SIGTTOU"] as const;
const CONFIG_POLL_INTERVAL_MS = 250;
const CERTIFICATE_POLL_INTERVAL_MS = 1000;
/** The requested open-file limit, and the part of it that is reserved for shard and sentinel connections. */
const MAX_OPEN_FILES = 65_536;
const RESERVED_FILES = 128;

/** @param args the arguments after `proxy` */
export async function runProxy(args: readonly string[]): Promise<void> {
  const log = new Log(undefined, nowMs);
  const isWorker = isTetheredChild();
  const workers = new Workers([...ownCommand(), "proxy", ...args], log);
  const proxy = new Proxy(log, (pool) => workers.counters(pool));
  onParentExit(() => exit(0));
  ignoreSignals("SIGALRM", ...TWEMPROXY_SIGNALS);
  if (isWorker) serveCounters(() => proxy.counters());
  try {
    const { file, port } = parseArguments(args);
    limitClients();
    enablePoller();
    const watched = new WatchedFiles();
    watched.add(file);
    await proxy.apply(poolsOf(file, port, watched));
    log.notice(`slotmesh ${VERSION}, ${runtime}, proxy, PID: ${processId}`);
    if (!isWorker) {
      logPools(proxy, log);
      workers.start(Math.max(...proxy.pools.map(({ settings }) => settings.workerCount)) - 1);
    }
    const reload = (): void => {
      watched.clear();
      watched.add(file);
      void reloadConfig(proxy, log, () => {
        refuseSpecialFile(file); // reading a pipe would block
        return poolsOf(file, port, watched);
      });
    };
    onSignal("SIGHUP", reload);
    every(CERTIFICATE_POLL_INTERVAL_MS, () => proxy.reloadChangedCertificates());
    every(CONFIG_POLL_INTERVAL_MS, () => {
      if (watched.poll()) reload();
    });
  } catch (error) {
    printError(`slotmesh: ${reasonOf(error)}\n`);
    return exit(1);
  }
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    onSignal(signal, () => {
      log.warn(`Received ${signal} scheduling shutdown...`);
      workers.stop();
      proxy.stop();
      exit(0);
    });
  }
}

/** Rejects clients before file descriptors run out, which would prevent reconnecting after a failover. */
export function limitClients(): void {
  const files = allowOpenFiles(MAX_OPEN_FILES);
  if (files !== undefined) openSockets.limit = Math.max(files.now - RESERVED_FILES, files.now >> 1);
}

async function reloadConfig(proxy: Proxy, log: Log, read: () => readonly PoolSettings[]): Promise<void> {
  try {
    await proxy.apply(read());
    log.notice("Configuration reloaded");
    logPools(proxy, log);
  } catch (error) {
    log.warn(`Configuration reload failed, keeping the previous configuration: ${reasonOf(error)}`);
  }
}

function logPools(proxy: Proxy, log: Log): void {
  for (const { settings, port } of proxy.pools) {
    const { path } = settings.listen;
    const names = settings.shards.map(({ name }) => name);
    const shards = names.length === 0 ? "a cluster" : names.join(", ");
    const [endpoint, flag] = path === undefined ? [`port ${port}`, `-p ${port}`] : [path, `-s ${path}`];
    log.notice(
      `Pool ${settings.name}: listening on ${endpoint}, proxying to ${shards}. Try: redis-cli ${flag}${tlsFlagsOf(settings)} set key value`,
    );
  }
}

function tlsFlagsOf({ listenerTls }: PoolSettings): string {
  if (listenerTls === undefined) return "";
  return ` --tls --cacert FILE${listenerTls.clientAuth === "yes" ? " --cert FILE --key FILE" : ""}`;
}

function reasonOf(error: unknown): string {
  if (error instanceof StartError) return error.message;
  if (error instanceof DiskError) return `${error.path}: ${error.reason}`;
  throw error;
}

function parseArguments(args: readonly string[]): {
  readonly file: string;
  readonly port: number | undefined;
} {
  const words = args.flatMap((arg) =>
    arg.startsWith("--port=") ? ["--port", arg.slice("--port=".length)] : arg,
  );
  const flagAt = words.indexOf("--port");
  const [, word = ""] = flagAt < 0 ? [] : words.splice(flagAt, 2);
  const [file, ...rest] = words;
  if (file === undefined || file.startsWith("--") || rest.length > 0) throw new StartError(USAGE_ERROR);
  if (flagAt < 0) return { file, port: undefined };
  const port = word === "" ? NaN : Number(word);
  if (!Number.isInteger(port) || port < 0 || port > 65_535)
    throw new StartError(`--port needs a number from 0 to 65535, not '${word}'`);
  return { file, port };
}

/** Reads the pools. `port` overrides the port of the only pool. Throws a StartError or a DiskError. */
function poolsOf(file: string, port: number | undefined, watched: WatchedFiles): readonly PoolSettings[] {
  const pools = readSettingsFile(file, (path) => watched.add(path));
  if (port === undefined) return pools;
  const [only, another] = pools;
  if (only === undefined || another !== undefined)
    throw new StartError(`--port requires exactly one pool, but ${file} defines ${pools.length}`);
  if (only.listen.path !== undefined)
    throw new StartError(`--port cannot be used: the pool in ${file} listens on a Unix socket`);
  return [{ ...only, listen: { ...only.listen, port } }];
}
