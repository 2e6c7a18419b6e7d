// Finds out whether an address belongs to a cluster, a Sentinel set or a standalone server.
import { viewOf } from "../../admin/node-view.ts";
import { listInstances } from "../../admin/sentinel-queries.ts";
import { connectionHint } from "../../admin/text/connection-hints.ts";
import { addressText } from "../../client/address.ts";
import { CommandLink, withLink } from "../../client/command-link.ts";
import { NodeReplyError, OperatorError, shortReasonOf } from "../../client/errors.ts";
import { identify } from "../../client/identify.ts";
import { readClusterInfo, readInfo } from "../../client/info.ts";
import type { Target } from "../../client/resp-client.ts";
import type { MonitorTarget } from "./source.ts";

const TIMEOUT_MS = 5000;

export type Credentials = Pick<Target, "username" | "password">;

const NO_CREDENTIALS: Credentials = { username: undefined, password: undefined };

/**
 * Rejects with an OperatorError if the entry node cannot be monitored.
 * @param sentinelCredentials default: those of `entry`, or none if the sentinel needs none
 */
export async function discover(entry: Target, sentinelCredentials?: Credentials): Promise<MonitorTarget> {
  const deployment = (kind: MonitorTarget["kind"], sentinel: Target): MonitorTarget => ({
    kind,
    seeds: [{ host: entry.host, port: entry.port, isSentinel: kind === "sentinel" }],
    targetOf: ({ host, port, isSentinel }) => ({
      ...(isSentinel ? sentinel : entry),
      host,
      port,
      wantsNodeAddresses: kind === "cluster",
    }),
  });
  const first = { ...entry, ...sentinelCredentials };
  try {
    const kind = await kindOf(first);
    if (kind !== "sentinel" && sentinelCredentials !== undefined) throw new Error("this is not a sentinel");
    return deployment(kind, first);
  } catch (error) {
    const anonymous = { ...entry, ...NO_CREDENTIALS };
    const isOpenSentinel =
      error instanceof NodeReplyError && (await kindOf(anonymous).catch(shortReasonOf)) === "sentinel";
    if (isOpenSentinel) return deployment("sentinel", anonymous);
    const reason = shortReasonOf(error);
    const note = /^(NOAUTH|WRONGPASS)/.test(reason)
      ? "; a sentinel's own password goes in SLOTMESH_SENTINEL_AUTH"
      : "";
    throw new OperatorError(`${addressText(entry)}: ${reason}${connectionHint(reason, first)}${note}`);
  }
}

/** Also checks that the user may read the topology. */
function kindOf(target: Target): Promise<MonitorTarget["kind"]> {
  return withLink(CommandLink.open(target, TIMEOUT_MS, TIMEOUT_MS), async (link) => {
    await readInfo(link, "server");
    const { kind, isClusterMode } = await identify(link);
    if (kind === "sentinel")
      await Promise.all([listInstances(link, "MASTERS"), link.ask("SENTINEL", "MYID")]);
    if (isClusterMode) await Promise.all([viewOf(link), readClusterInfo(link)]);
    return kind === "single" || kind === "proxy" ? "standalone" : kind;
  });
}
