// Reads the views of a host's own nodes, and the state of its peers.
import type { Address } from "../../client/address.ts";
import type { Ask } from "../../client/link-pool.ts";
import { shortReasonOf } from "../../client/errors.ts";
import { viewAt } from "../formation/candidates.ts";
import { idOf, type NodeReport } from "../node-view.ts";
import { addressesOf, type HostSettings } from "./host.ts";
import { type HostState, readState } from "./shared-state.ts";

export interface Network {
  readonly ask: Ask;
  /** Returns the IP address of a name, or undefined if the lookup fails. */
  resolve(name: string): Promise<string | undefined>;
}

export interface PeerReport extends NodeReport {
  /** The peer as it is listed. */
  readonly listed: Address;
  /** Undefined for a node that no host runs. */
  readonly state: HostState | undefined;
}

export interface SilentPeer {
  readonly listed: Address;
  /** Undefined if the name does not resolve. */
  readonly address: Address | undefined;
  readonly reason: string;
}

export interface HostSurvey {
  /** The own nodes that answer. A node that is loading its data does not. */
  readonly own: readonly NodeReport[];
  /** The listed peers that answer, except this host. */
  readonly peers: readonly PeerReport[];
  readonly silentPeers: readonly SilentPeer[];
  /** This host's entry in the list of peers. */
  readonly self: PeerReport | undefined;
}

export const seesSlots = ({ view }: NodeReport): boolean => view.nodes.some(({ slots }) => slots.length > 0);

/** Returns undefined if the node does not answer. */
export const tryReport = (ask: Ask, address: Address): Promise<NodeReport | undefined> =>
  viewAt(ask, address).then(
    (view) => ({ address, view }),
    () => undefined,
  );

/** @param listed the peers to query */
export async function survey(
  network: Network,
  settings: HostSettings,
  listed: readonly Address[],
): Promise<HostSurvey> {
  const [ownReports, answers] = await Promise.all([
    Promise.all(addressesOf(settings).map((address) => tryReport(network.ask, address))),
    Promise.all(listed.map((peer) => queryPeer(network, peer))),
  ]);
  const own = ownReports.filter((report) => report !== undefined);
  const reports = answers.filter((answer) => "view" in answer);
  const isSelf = (peer: PeerReport): boolean => own.some((node) => idOf(node) === idOf(peer));
  return {
    own,
    peers: reports.filter((peer) => !isSelf(peer)),
    silentPeers: answers.filter((answer) => "reason" in answer),
    self: reports.find(isSelf),
  };
}

async function queryPeer({ ask, resolve }: Network, listed: Address): Promise<PeerReport | SilentPeer> {
  const ip = await resolve(listed.host);
  if (ip === undefined) return { listed, address: undefined, reason: "the name does not resolve" };
  const address = { host: ip, port: listed.port };
  try {
    const state = await readState(ask, address);
    return { listed, address, state, view: await viewAt(ask, address) };
  } catch (error) {
    return { listed, address, reason: shortReasonOf(error) };
  }
}
