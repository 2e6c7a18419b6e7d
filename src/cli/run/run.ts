// `slotmesh run`: starts a server or a cluster in this process, runs a command that uses it, and stops it.
import { bytesOf } from "../../base/byte-text.ts";
import { type EmbeddedCluster, type EmbeddedServer, startCluster, startServer } from "../../embed/index.ts";
import { makeWorkDirectory } from "../../embed/nodes/node-start.ts";
import { shellCodeOf } from "../../io/children.ts";
import { removeDirectory, replaceFile } from "../../io/disk.ts";
import { ForegroundCommand } from "../../io/foreground.ts";
import { canSetProcessTitle, exitWhenFlushed, printError, setProcessTitle } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import { formatAddress } from "../../io/serving/addresses.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { provideEngine } from "../engine-build.ts";
import { planRun, type RunPlan } from "./plan.ts";

type Handle = EmbeddedServer | EmbeddedCluster;

const report = (message: string): void => printError(`slotmesh run: ${message}\n`);

/** @param args the arguments after `run`, as byte strings (one character per byte) */
export async function runWithServer(args: readonly string[]): Promise<void> {
  const plan = planRun(args);
  if (canSetProcessTitle) setProcessTitle("slotmesh run"); // hides passwords from ps
  provideEngine("release");
  const command = new ForegroundCommand();
  const handle = await start(plan).catch(throwStartError);
  let code = 0;
  try {
    const nodes = handle.ports.map((port) => formatAddress(handle.host, port));
    const proxy = "proxy" in handle ? await handle.proxy().catch(throwStartError) : undefined;
    const address = proxy === undefined ? nodes[0]! : new URL(proxy.url).host;
    const rest = await handle.rest().catch(throwStartError);
    if (!plan.isQuiet) report(`${plan.cluster ? "cluster" : "server"} ready at ${address}`);
    const status = await command.run(plan.command, {
      REDIS_URL: urlOf(address, plan.password),
      ...(proxy && { REDIS_CLUSTER_URLS: nodes.map((node) => urlOf(node, plan.password)).join() }),
      UPSTASH_REDIS_REST_URL: rest.url,
      UPSTASH_REDIS_REST_TOKEN: rest.token,
    });
    code = shellCodeOf(status);
    if ("reason" in status)
      report(
        `${plan.command[0]}: ${code === 127 ? "command not found" : `cannot execute (${status.reason})`}`,
      );
  } finally {
    await handle.stop().catch((error: unknown) => {
      report(reasonOf(error));
      code ||= 1;
    });
  }
  exitWhenFlushed(code);
}

/** Passes the directives in a file, because the library's `config` cannot repeat a directive such as `user`. */
async function start({ cluster, port, dir, configText }: RunPlan): Promise<Handle> {
  const configDir = makeWorkDirectory();
  const options = { port, dir, config: { include: `${configDir}/redis.conf` } };
  try {
    replaceFile(options.config.include, bytesOf(configText), false);
    return await (cluster === undefined ? startServer(options) : startCluster({ ...options, ...cluster }));
  } finally {
    removeDirectory(configDir);
  }
}

/** Names the user, because redis-cli sends the empty user name of `redis://:password@host`. */
function urlOf(address: string, password: string): string {
  const escape = (byte: string): string => `%${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
  return `redis://${password && `default:${password.replaceAll(/[^\w.~-]/g, escape)}@`}${address}`;
}

/** The library rejects with a plain Error if a cluster does not become ready, or if a login fails. */
function throwStartError(error: unknown): never {
  throw error instanceof Error && error.constructor === Error ? new StartError(error.message) : error;
}
