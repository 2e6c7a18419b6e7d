// Starts a server, a cluster, or sentinels with their masters and replicas inside the caller's thread.
import { absolute, makeDirectory, removeDirectory } from "../io/disk.ts";
import { CommandLink } from "../client/command-link.ts";
import { reserveTemporaryDirectory } from "../io/files/on-demand-directory.ts";
import { checkRuntime } from "../io/runtime-check.ts";
import type {
  ClusterOptions,
  EmbeddedCluster,
  EmbeddedSentinels,
  EmbeddedServer,
  InterceptOptions,
  SentinelsOptions,
  ServerOptions,
} from "./api.ts";
import { resumeClock, withClock } from "./nodes/clock.ts";
import { Interception } from "./nodes/interception.ts";
import { certificatesFor, makeWorkDirectory, startNode } from "./nodes/node-start.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS } from "./nodes/readiness.ts";
import { withPeerAccess } from "./nodes/users.ts";
import { rethrowAsStartError } from "./start-errors.ts";
import { createServerHandle } from "./server-handle.ts";
import {
  readClusterOptions,
  readInterceptedUrls,
  readSentinelsOptions,
  readServerOptions,
} from "./start-options.ts";
import { parseRealServers } from "./validation/choices.ts";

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
    const interception =
      urls && new Interception(urls, { ...options, realServers: parseRealServers(options.realServers) });
    const run = async (): Promise<Handle> => {
      checkRuntime();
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
