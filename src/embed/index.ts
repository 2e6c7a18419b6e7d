// The library's entry point. Starts a server, a cluster, or sentinels with their masters and replicas inside
// the caller's process. api.ts documents the public API.
//
//   const cluster = await startCluster({ masters: 3, replicas: 1 });
//   const redis = new Redis.Cluster(cluster.ports.map((port) => ({ host: cluster.host, port })));
//   ...
//   await cluster.stop();
import { absolute, makeDirectory, removeDirectory } from "../io/disk.ts";
import { CommandLink } from "../client/command-link.ts";
import { causeOf } from "../client/errors.ts";
import { prepareBunImports } from "../io/intercept/hooks.ts";
import { reserveTemporaryDirectory } from "../io/files/on-demand-directory.ts";
import { checkTricksSetting } from "../io/runtime-tricks.ts";
import { StartError } from "../io/serving/start-error.ts";
import type {
  ClusterOptions,
  EmbeddedCluster,
  EmbeddedSentinels,
  EmbeddedServer,
  InterceptOptions,
  OpenedServer,
  OpenOptions,
  SentinelsOptions,
  ServerOptions,
} from "./api.ts";
import { rethrowWithPath } from "./handle.ts";
import { resumeClock, withClock } from "./nodes/clock.ts";
import { Interception } from "./nodes/interception.ts";
import { certificatesFor, makeWorkDirectory, startNode } from "./nodes/node-start.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS } from "./nodes/readiness.ts";
import { withPeerAccess } from "./nodes/users.ts";
import { createServerHandle } from "./server-handle.ts";
import {
  readClusterOptions,
  readInterceptedUrls,
  readSentinelsOptions,
  readServerOptions,
} from "./start-options.ts";
import { ArgumentError } from "./validation/values.ts";

export { StartError } from "../io/serving/start-error.ts";
export type * from "./api.ts";

prepareBunImports();

export function startServer(options: ServerOptions = {}): Promise<EmbeddedServer> {
  return start(options, (interception) => launchServer(readServerOptions(options), interception));
}

export function startCluster(options: ClusterOptions = {}): Promise<EmbeddedCluster> {
  return start(options, async (interception) => {
    const given = withPeerAccess(readClusterOptions(options));
    const { masters = 3, replicas = 1 } = given;
    interception?.enable(masters * (1 + replicas));
    const { launchCluster } = await import("./cluster-start.ts");
    const isShapeGiven = (given.masters ?? given.replicas) !== undefined;
    return await launchCluster({ ...given, masters, replicas }, isShapeGiven, interception);
  });
}

export function startSentinels(options: SentinelsOptions = {}): Promise<EmbeddedSentinels> {
  return start(options, async (interception) => {
    const { sentinels = 3, ...given } = withPeerAccess(readSentinelsOptions(options));
    interception?.enable(sentinels);
    const { launchSentinels } = await import("./sentinels.ts");
    return await launchSentinels({ ...given, sentinels }, interception);
  });
}

export async function openServer(options: OpenOptions): Promise<OpenedServer> {
  checkTricksSetting();
  const { open } = await import("./open/open-server.ts");
  return await open(options).catch(rethrowAsStartError);
}

/** Reports an invalid option or an unusable path as a StartError. */
function rethrowAsStartError(error: unknown): never {
  if (error instanceof ArgumentError) throw new StartError(error.message);
  return rethrowWithPath(causeOf(error));
}

/**
 * Runs `launch`. Addresses are intercepted before the first `await`, because the caller may connect without waiting
 * for the start.
 */
async function start<Handle extends { stop(): Promise<void> }>(
  options: InterceptOptions,
  launch: (interception: Interception | undefined) => Promise<Handle>,
): Promise<Handle> {
  try {
    const urls = readInterceptedUrls(options);
    const interception = urls && new Interception(urls, options);
    const run = async (): Promise<Handle> => {
      checkTricksSetting();
      return await withClock(() => launch(interception));
    };
    return await (interception?.start(run) ?? run());
  } catch (error) {
    return rethrowAsStartError(error);
  }
}

async function launchServer(
  options: ServerOptions,
  interception: Interception | undefined,
): Promise<EmbeddedServer> {
  const isTemporary = options.dir === undefined;
  const makeTemporary = interception?.isImplicit ? reserveTemporaryDirectory : makeWorkDirectory;
  const dir = isTemporary ? makeTemporary() : absolute(options.dir);
  let node: EmbeddedNode | undefined;
  try {
    makeDirectory(dir);
    resumeClock(dir); // before the certificates are written, while a new directory is still empty
    const certificates = await certificatesFor(options, dir);
    node = await startNode({
      ...options,
      certificates,
      interception,
      port: interception?.first.port ?? options.port,
      dir,
      isTemporary,
      ownsDir: isTemporary,
      isSingle: true,
    });
    // Do not authenticate: `users` may have disabled the default user.
    const link = await CommandLink.open(
      { ...node.target, password: undefined },
      options.timeoutMs ?? READY_TIMEOUT_MS,
    );
    link.close();
    return createServerHandle(node, certificates?.access);
  } catch (error) {
    await node?.stopPermanently();
    if (isTemporary) removeDirectory(dir);
    throw error;
  }
}
