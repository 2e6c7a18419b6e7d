// The library's entry point. Starts a server, a cluster, or sentinels with their masters and replicas inside
// the caller's process. api.ts documents the public API.
//
//   const cluster = await startCluster({ masters: 3, replicas: 1 });
//   const redis = new Redis.Cluster(cluster.ports.map((port) => ({ host: cluster.host, port })));
//   ...
//   await cluster.stop();
import { prepareBunImports } from "../io/intercept/hooks.ts";
import { checkRuntime } from "../io/runtime-check.ts";
// The package loads start.ts on first use. But the sockets' module must open libc before a test begins.
import "../io/sockets.ts"; // oxlint-disable-line no-unassigned-import
import type { OpenedServer, OpenOptions } from "./api.ts";
import { rethrowAsStartError } from "./start-errors.ts";

export { StartError } from "../io/serving/start-error.ts";
export { ReplyError } from "../resp/errors.ts";
export type * from "./api.ts";
export { startCluster, startSentinels, startServer } from "./start.ts";

prepareBunImports();

export async function openServer(options: OpenOptions): Promise<OpenedServer> {
  checkRuntime();
  const { open } = await import("./open/open-server.ts");
  return await open(options).catch(rethrowAsStartError);
}
