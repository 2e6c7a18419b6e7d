// Checks a host's nodes. The results are the main conditions of `/ready` and `/serving`.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { type Address, connectTo } from "../../client/address.ts";
import { isErrorReply, shortReasonOf } from "../../client/errors.ts";
import type { Ask } from "../../client/link-pool.ts";
import type { Target } from "../../client/resp-client.ts";
import { infoFields, isClusterOk, numberIn } from "../../resp/info-fields.ts";
import { healthAt } from "../health/measure.ts";

const HANDSHAKE_TIMEOUT_MS = 2000;

export interface NodeCheck {
  readonly address: Address;
  /** The reason why it is not safe to stop another host. */
  readonly problem: string | undefined;
  /** True if the node accepts clients, and at most a minority of the slots waits for a failover. */
  readonly isServing: boolean;
  readonly hasDiskError: boolean;
  /** The FAIL messages that the node has sent or received. Undefined if the node does not answer. */
  readonly failMessages?: number;
}

export async function checkNode(ask: Ask, address: Address, target: Target): Promise<NodeCheck> {
  const name = `node ${address.port}`;
  try {
    const cluster = infoFields(String(await ask(address, "CLUSTER", "INFO")));
    const { problem, isWarmingUp } = await healthAt(ask, address);
    const expiry = target.tls && (await findExpiry(ask, target));
    const isUp = isClusterOk(cluster);
    const hasDiskError = problem?.kind === "persistence";
    const healthText = problem?.text ?? (isWarmingUp ? "is warming up" : undefined);
    const text = expiry?.text ?? (isUp || hasDiskError ? healthText : "reports that the cluster is down");
    const okSlots = numberIn(cluster, "cluster_slots_ok");
    const isFailingOver = numberIn(cluster, "cluster_slots_fail") > 0 && 2 * okSlots > SLOT_COUNT;
    const failMessages =
      numberIn(cluster, "cluster_stats_messages_fail_sent") +
      numberIn(cluster, "cluster_stats_messages_fail_received");
    return {
      address,
      problem: text && `${name} ${text}`,
      isServing: expiry?.stopsClients !== true && (isUp || isFailingOver),
      hasDiskError,
      failMessages,
    };
  } catch (error) {
    const text = isErrorReply(error, "LOADING ")
      ? "is loading its data"
      : `does not answer: ${shortReasonOf(error)}`;
    return { address, problem: `${name} ${text}`, isServing: false, hasDiskError: false };
  }
}

interface Expiry {
  readonly text: string;
  /** False if only the node's own new connections fail, such as those to a restarted peer. */
  readonly stopsClients: boolean;
}

/** The host's open connections outlast a certificate, so their replies do not show that new clients fail. */
async function findExpiry(ask: Ask, target: Target): Promise<Expiry | undefined> {
  const info = infoFields(String(await ask(target, "INFO", "server")));
  const hasExpired = (role: string): boolean => numberIn(info, `tls_${role}_cert_expires_in_days`) < 0;
  if (hasExpired("server"))
    return { text: "has an expired certificate: renew tls-cert-file", stopsClients: true };
  // A bundle may contain an expired CA that has signed no current certificate.
  if (hasExpired("ca") && !(await completesHandshake(target))) {
    const text =
      "has an expired CA certificate: renew tls-ca-cert-file, or the intermediate in tls-cert-file";
    return { text, stopsClients: true };
  }
  if (!hasExpired("client")) return undefined;
  return { text: "has an expired client certificate: renew tls-client-cert-file", stopsClients: false };
}

async function completesHandshake(target: Target): Promise<boolean> {
  const connection = await connectTo(target, HANDSHAKE_TIMEOUT_MS).catch(() => undefined);
  connection?.close();
  return connection !== undefined;
}
