// Checks a host's nodes. The results are the main conditions of `/ready` and `/serving`.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { Address } from "../../client/address.ts";
import { isErrorReply, shortReasonOf } from "../../client/errors.ts";
import type { Ask } from "../../client/link-pool.ts";
import { infoFields, isClusterOk, numberIn } from "../../resp/info-fields.ts";
import { healthAt } from "../health/measure.ts";

export interface NodeCheck {
  readonly address: Address;
  /** The reason why it is not safe to stop another host. */
  readonly problem: string | undefined;
  /** True if the node answers, and at most a minority of the slots waits for a failover. */
  readonly isServing: boolean;
  readonly hasDiskError: boolean;
  /** The FAIL messages that the node has sent or received. Undefined if the node does not answer. */
  readonly failMessages?: number;
}

export async function checkNode(ask: Ask, address: Address): Promise<NodeCheck> {
  const name = `node ${address.port}`;
  try {
    const cluster = infoFields(String(await ask(address, "CLUSTER", "INFO")));
    const { problem } = await healthAt(ask, address);
    const isUp = isClusterOk(cluster);
    const hasDiskError = problem?.kind === "persistence";
    const text = isUp || hasDiskError ? problem?.text : "reports that the cluster is down";
    const okSlots = numberIn(cluster, "cluster_slots_ok");
    const isFailingOver = numberIn(cluster, "cluster_slots_fail") > 0 && 2 * okSlots > SLOT_COUNT;
    const failMessages =
      numberIn(cluster, "cluster_stats_messages_fail_sent") +
      numberIn(cluster, "cluster_stats_messages_fail_received");
    return {
      address,
      problem: text && `${name} ${text}`,
      isServing: isUp || isFailingOver,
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
