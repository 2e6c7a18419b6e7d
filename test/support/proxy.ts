// Starts `slotmesh proxy` for tests. The backend servers can be Redis or slotmesh.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "./cleanup.ts";
import { Client, type ConnectOptions } from "./client.ts";
import { type PoolSettings, poolText } from "./nutcracker.ts";
import { freePort } from "./ports.ts";
import { type Child, spawn } from "./process.ts";
import { slotmesh, TESTED_RUNTIME } from "./runtimes.ts";
import { type Server, type StartOptions, withOpenFiles } from "./servers.ts";
import { tempDir } from "./temp.ts";

export interface RunningProxy {
  readonly port: number;
  readonly child: Child;
  readonly file: string;
  connect(options?: ConnectOptions): Promise<Client>;
}

/** Starts a proxy with a single pool. It listens on a free port unless `settings` has `listen`. */
export async function startProxy(
  scope: Scope,
  settings: PoolSettings,
  { openFiles, runtime = TESTED_RUNTIME }: Pick<StartOptions, "openFiles" | "runtime"> = {},
): Promise<RunningProxy> {
  const port = await freePort();
  const file = join(tempDir(scope), "proxy.yml");
  writeFileSync(file, poolText("pool", { listen: `127.0.0.1:${port}`, redis: true, ...settings }));
  const child = spawn(scope, [...withOpenFiles(openFiles), ...slotmesh(runtime), "proxy", file]);
  await child.waitForOutput("Try: redis-cli");
  const connect = async (options?: ConnectOptions): Promise<Client> => {
    const client = await Client.open(port, options);
    scope.defer(() => client.close());
    return client;
  };
  return { port, child, file, connect };
}

/**
 * Returns the pool's `servers` entries. Each entry has a name, so that key placement does not depend on the
 * server's port.
 */
export const serverLines = (servers: readonly Server[]): readonly string[] =>
  servers.map(({ port }, i) => `127.0.0.1:${port}:1 shard-${i}`);
