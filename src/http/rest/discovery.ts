// Finds out what kind of deployment is behind the HTTP API, and describes it as a pool of the proxy.
import { identify } from "../../client/identify.ts";
import { addressText } from "../../client/address.ts";
import { CommandLink, withLink } from "../../client/command-link.ts";
import { isRefused, shortReasonOf } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { PoolSettings } from "../../proxy/config/settings.ts";
import type { OutboundTls } from "../../proxy/config/tls.ts";
import { innerPoolSettings } from "../../proxy/inner/settings.ts";
import type { Credentials, Limits, RestBackend, ServerAccess } from "./options.ts";

export const QUERY_TIMEOUT_MS = 10_000;

/** A named user without a password accepts any password, but AUTH requires one. */
export const passwordOf = ({ username, password }: Credentials): Credentials["password"] =>
  password || (username === undefined ? undefined : "nopass");

export const openLink = (target: Target): Promise<CommandLink> =>
  CommandLink.open(target, QUERY_TIMEOUT_MS, QUERY_TIMEOUT_MS);

/** Asks the first server that answers. Rejects with a StartError. */
export async function detectCluster(backend: RestBackend): Promise<boolean> {
  const { addresses, username, tls, tlsServerName } = backend;
  const access = { username, password: passwordOf(backend), tls, tlsServerName };
  const failures: string[] = [];
  for (const address of addresses) {
    try {
      return await withLink(openLink({ ...address, ...access }), hasSlots);
    } catch (error) {
      failures.push(`cannot use ${addressText(address)}: ${shortReasonOf(error)}`);
    }
  }
  throw new StartError(failures.join("; "));
}

/** A cluster without slots is served like a single server, until its first redirect. */
async function hasSlots(link: CommandLink): Promise<boolean> {
  const { kind, lacksSlots } = await identify(link);
  if (kind === "sentinel") throw new Error("it is a sentinel, so the name of a master is required");
  if (kind !== "cluster" || lacksSlots) return false;
  const slots = await link.ask("CLUSTER", "SLOTS").catch((cause: unknown) => {
    if (!isRefused(cause)) throw cause;
    if (shortReasonOf(cause).includes("cluster support disabled")) return [];
    throw new Error(
      `a node in cluster mode must permit CLUSTER SLOTS (+cluster|slots): ${shortReasonOf(cause)}`,
      { cause },
    );
  });
  return Array.isArray(slots) && slots.length > 0;
}

const outboundTls = ({ tls, tlsServerName }: ServerAccess = {}): OutboundTls | undefined =>
  tls && { group: "redis_tls", settings: {}, context: tls, serverName: tlsServerName };

export function poolSettings(backend: RestBackend, isCluster: boolean, limits: Limits): PoolSettings {
  const { addresses, sentinel } = backend;
  const address = sentinel === undefined ? addresses[0] : undefined;
  return {
    ...innerPoolSettings("rest"),
    shards: isCluster ? [] : [{ name: sentinel?.masterName ?? addressText(address!), weight: 1, address }],
    sentinels: sentinel === undefined ? [] : addresses,
    sentinelUser: sentinel?.username ?? "",
    sentinelPassword: passwordOf(sentinel ?? {}) ?? "",
    cluster: isCluster ? addresses : [],
    user: backend.username ?? "",
    password: passwordOf(backend) ?? "",
    database: backend.database ?? 0,
    outputLimitBytes: limits.maxReplyBytes,
    timeoutMs: limits.replyTimeoutMs,
    shardTls: outboundTls(backend),
    sentinelTls: outboundTls(sentinel),
  };
}
