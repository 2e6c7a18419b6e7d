// Reads the state of the nodes that are about to form a cluster, and sends them the planned requests.
import { type Address, addressText } from "../../client/address.ts";
import type { Ask } from "../../client/link-pool.ts";
import { OperatorError, shortReasonOf } from "../../client/errors.ts";
import type { Part } from "../../resp/encode.ts";
import { type Info, infoFields, keyCountsIn } from "../../resp/info-fields.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import { type NodeView, viewOf } from "../node-view.ts";
import type { Candidate, Request } from "./plan.ts";

/** Rejects with an OperatorError that names the node. */
async function askAt(ask: Ask, address: Address, ...request: readonly Part[]): Promise<ReplyValue> {
  try {
    return await ask(address, ...request);
  } catch (error) {
    throw new OperatorError(`${addressText(address)}: ${shortReasonOf(error)}`, { cause: error });
  }
}

/** @param request INFO with its section, or CLUSTER INFO */
export const infoAt = async (ask: Ask, address: Address, ...request: readonly Part[]): Promise<Info> =>
  infoFields(String(await askAt(ask, address, ...request)));

export const viewAt = (ask: Ask, address: Address): Promise<NodeView> =>
  viewOf({ ask: (...request) => askAt(ask, address, ...request) });

/** Rejects with an OperatorError if a node does not answer, or if two addresses lead to the same node. */
export async function readCandidates(ask: Ask, addresses: readonly Address[]): Promise<Candidate[]> {
  const candidates = await Promise.all(addresses.map((address) => readCandidate(ask, address)));
  const byId = new Map<string, Address>();
  for (const { view, address } of candidates) {
    const other = byId.get(view.myself.id);
    if (other !== undefined)
      throw new OperatorError(`${addressText(other)} and ${addressText(address)} have the same node ID`);
    byId.set(view.myself.id, address);
  }
  return candidates;
}

async function readCandidate(ask: Ask, address: Address): Promise<Candidate> {
  const [view, info] = await Promise.all([viewAt(ask, address), infoAt(ask, address, "INFO")]);
  return {
    address,
    view,
    domain: info.get("availability_zone") || address.host,
    hasKeys: keyCountsIn(info).size > 0,
    isLinked: info.get("master_link_status") === "up",
  };
}

/** Sends the requests in order. Rejects with an OperatorError at the first failure. */
export async function sendAll(ask: Ask, requests: readonly Request[]): Promise<void> {
  for (const { address, words } of requests) await askAt(ask, address, ...words);
}
