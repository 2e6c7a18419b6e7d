// Starts `slotmesh proxy` for tests. The backend servers can be Redis or slotmesh.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Log } from "../../../src/io/serving/log.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import type { Scope } from "../cleanup.ts";
import { Client, type ConnectOptions } from "../client.ts";
import { type PoolSettings, poolText } from "./nutcracker.ts";
import { freePort } from "../ports.ts";
import { type Child, spawn } from "../process.ts";
import { slotmesh, TESTED_RUNTIME } from "../install/runtimes.ts";
import { type Server, type StartOptions, withOpenFiles } from "../servers.ts";
import { tempDir } from "../temp.ts";

export interface RunningProxy {
  readonly port: number;
  readonly child: Child;
  readonly file: string;
  connect(options?: ConnectOptions): Promise<Client>;
}

/** Twemproxy's kinds of values, and the map of `users`. */
export type ProxySettings = Readonly<Record<string, PoolSettings[string] | Readonly<Record<string, string>>>>;

/** `poolText` writes a map as JSON, which is valid YAML. */
const proxyText = (port: number, settings: ProxySettings): string =>
  poolText("pool", { listen: `127.0.0.1:${port}`, redis: true, ...(settings as PoolSettings) });

export interface InProcessProxy extends Pick<RunningProxy, "port" | "connect"> {
  readonly proxy: Proxy;
  /** Reloads the initial settings with these changes. */
  reload(changes: ProxySettings): Promise<void>;
  logText(): string;
}

/** Like `startProxy`, but faster. The proxy runs in the test's process and does not watch files. */
export async function startInProcessProxy(scope: Scope, settings: ProxySettings): Promise<InProcessProxy> {
  const port = await freePort();
  const logFile = join(tempDir(scope), "log");
  writeFileSync(logFile, "");
  const proxy = new Proxy(new Log(logFile, Date.now));
  scope.defer(() => proxy.stop());
  const reload = (changes: ProxySettings): Promise<void> =>
    proxy.apply(readSettings(proxyText(port, { ...settings, ...changes }), "proxy.yml"));
  await reload({});
  return {
    port,
    proxy,
    reload,
    connect: connector(scope, port),
    logText: () => readFileSync(logFile, "utf8"),
  };
}

interface ProxyOptions extends Pick<StartOptions, "openFiles" | "runtime"> {
  /** The command line of `slotmesh`. Default: this checkout under `runtime`. */
  readonly program?: readonly string[];
}

/** Starts a proxy with a single pool. It listens on a free port unless `settings` has `listen`. */
export async function startProxy(
  scope: Scope,
  settings: ProxySettings,
  { openFiles, runtime = TESTED_RUNTIME, program = slotmesh(runtime) }: ProxyOptions = {},
): Promise<RunningProxy> {
  const port = await freePort();
  const file = join(tempDir(scope), "proxy.yml");
  writeFileSync(file, proxyText(port, settings));
  const child = spawn(scope, [...withOpenFiles(openFiles), ...program, "proxy", file]);
  await child.waitForOutput("Try: redis-cli");
  return { port, child, file, connect: connector(scope, port) };
}

function connector(scope: Scope, port: number): RunningProxy["connect"] {
  return async (options?: ConnectOptions): Promise<Client> => {
    const client = await Client.open(port, options);
    scope.defer(() => client.close());
    return client;
  };
}

/**
 * Returns the pool's `servers` entries. Each entry has a name, so that key placement does not depend on the
 * server's port.
 */
export const serverLines = (servers: readonly Server[]): readonly string[] =>
  servers.map(({ port }, i) => `127.0.0.1:${port}:1 shard-${i}`);
