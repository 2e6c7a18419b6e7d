// Forms the cluster from new hosts. This happens only while every listed host answers and has never seen a
// cluster, so hosts that have lost their disks cannot form a second cluster while another host is unreachable.
// The first host in the sorted list sends all requests.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { count } from "../../base/numbers.ts";
import { slotsIn } from "../../base/slot-bitmap.ts";
import { type Address, addressText } from "../../client/address.ts";
import type { Ask } from "../../client/link-pool.ts";
import { readCandidates, sendAll } from "../formation/candidates.ts";
import { type Candidate, nextStage } from "../formation/plan.ts";
import { planShards } from "../formation/shards.ts";
import { addressesOf, type HostLog, type HostSettings } from "./host.ts";
import type { HostState } from "./shared-state.ts";
import type { PeerReport, HostSurvey } from "./survey.ts";

interface FormationParts {
  readonly settings: HostSettings;
  readonly ask: Ask;
  readonly log: HostLog;
}

export const MEETING =
  "the nodes must meet, which needs open bus ports and the same passwords and cluster-bus-secret";

/** Returns the number of replicas per master of a new cluster. */
export const initialReplicas = ({ replicas, peers }: Pick<HostSettings, "replicas" | "peers">): number =>
  replicas ?? (peers.length > 1 ? 1 : 0);

/** Performs the next stage of the formation, if that is this host's task. Returns what the host waits for. */
export async function advanceFormation(
  parts: FormationParts,
  survey: HostSurvey,
  own: HostState,
): Promise<string> {
  const { settings, ask } = parts;
  const obstacle = findObstacle(settings, survey, own);
  if (obstacle !== undefined) return obstacle;
  const [leader] = settings.peers.map(addressText).toSorted();
  if (survey.self !== undefined && addressText(survey.self.listed) !== leader)
    return `waiting for ${leader} to form the cluster; its log has the progress`;
  const candidates = await readCandidates(ask, [...addressesOf(settings), ...survey.peers.flatMap(nodesOf)]);
  const stage = nextStage(candidates, planShards(candidates, initialReplicas(settings)));
  if (stage.kind === "conflict") return await startOver(parts, candidates, stage.reason);
  if (stage.kind === "send") await sendAll(ask, stage.requests);
  if (stage.kind === "wait") return `forming the cluster: ${stage.reason}`;
  const isMeeting = stage.kind === "send" && stage.requests[0]!.words.includes("MEET");
  return isMeeting ? `forming the cluster: ${MEETING}` : "forming the cluster";
}

function findObstacle(
  settings: HostSettings,
  { peers, silentPeers, self }: HostSurvey,
  own: HostState,
): string | undefined {
  if (silentPeers.length > 0)
    return `waiting for ${silentPeers.map(({ listed, reason }) => `${addressText(listed)} (${reason})`).join(", ")}`;
  if (self === undefined && settings.peers.length > 0)
    return "waiting for the listed peers to form a cluster, because this host is not among them";
  if (self !== undefined && peers.length + 1 < settings.peers.length)
    return "--peers lists this host more than once";
  for (const { listed, state } of self === undefined ? [] : [self, ...peers]) {
    const name = addressText(listed);
    if (state === undefined) return `${name} is a node without a cluster, and slotmesh host does not run it`;
    if (state.firstPort !== listed.port) return `${name} is not the first port of its host`;
    if (state.peers !== own.peers || state.replicas !== own.replicas)
      return `${name} was started with other --peers or --replicas`;
  }
  const [hosts, replicas] = [peers.length + 1, initialReplicas(settings)];
  if (hosts <= replicas)
    return `--replicas ${replicas} needs ${replicas + 1} hosts, but --peers lists ${count(settings.peers.length, "host")}`;
  return undefined;
}

const nodesOf = ({ address, view, state }: PeerReport): Address[] =>
  Array.from({ length: state!.nodes }, (_, i) => ({
    host: view.myself.ip || address.host,
    port: address.port + i,
  }));

/**
 * An unfinished formation no longer fits the plan if a host has lost its disk or changed its nodes meanwhile.
 * The nodes are reset, but only if they have no keys and the formation has not assigned all slots.
 */
async function startOver(
  { ask, log }: FormationParts,
  candidates: readonly Candidate[],
  reason: string,
): Promise<string> {
  const ranges = candidates.flatMap(({ view }) => view.nodes.flatMap(({ slots }) => slots));
  if (candidates.some(({ hasKeys }) => hasKeys))
    return `cannot form the cluster: ${reason}. A new node must be empty: stop its host, move the node's directory aside, and then load that directory or its dump.rdb with slotmesh restore`;
  if (new Set(slotsIn(ranges)).size === SLOT_COUNT) return `cannot form the cluster: ${reason}`;
  log.warn(`Restarting the formation of the cluster, because ${reason}.`);
  await sendAll(
    ask,
    candidates.map(({ address }) => ({ address, words: ["CLUSTER", "RESET", "HARD"] })),
  );
  return "forming the cluster";
}
