// Decides which attributes (shard ID, client addresses, availability zone) a peer is sent, and stores the
// attributes that peers announce.
//
// A peer receives only the extensions that its kind of server knows. Redis 7.0 logs a warning for each unknown
// extension, and Redis 8 would take Valkey's client IPv4 address for the cluster's internal secret.
import { PROTOCOL_LEVEL } from "../../base/protocol-level.ts";
import { type Attributes, FLAG_LIGHT_HEADER, type Header } from "../bus/message.ts";
import { type BusDialect, type ClusterNode, isMaster } from "../node.ts";
import type { ClusterState } from "../state.ts";
import type { Link } from "../state/link.ts";
import type { StepContext } from "../step-context.ts";

/**
 * Returns the attributes for a heartbeat to a peer.
 *
 * Redis and Valkey must get a shard ID from replicas too. Without one, they search for it along the sender's
 * chain of masters. Heartbeats that are reordered during a failover briefly make that chain a cycle, and the
 * search then never ends.
 */
export function attributesFor(state: ClusterState, { dialect }: ClusterNode): Attributes | undefined {
  if (dialect === "redis7.0") return undefined;
  const { myself } = state;
  const { settingsVersion } = myself;
  let attributes: Attributes | undefined = dialect === "redis" ? undefined : myself.clientAttributes;
  if (dialect === "slotmesh" && settingsVersion !== undefined)
    attributes = { ...attributes, settingsVersion };
  const { indexes } = state.replication;
  if (dialect === "slotmesh" && indexes !== undefined) attributes = { ...attributes, indexes };
  // A slotmesh peer derives a replica's shard ID and a default shard ID itself.
  if (dialect === "slotmesh" && (!isMaster(myself) || myself.shardId === undefined)) return attributes;
  return { ...attributes, shardId: state.shardIdOf(myself) };
}

const ONLY_LEVEL: Attributes = { protocolLevel: PROTOCOL_LEVEL };

/** Adds the protocol level for a slotmesh peer. Unlike the other attributes, the level can wait for the next heartbeat. */
export const withLevel = (attributes: Attributes | undefined): Attributes =>
  attributes === undefined ? ONLY_LEVEL : { ...attributes, ...ONLY_LEVEL };

/** A slotmesh node that has opened a link sends no level until the reply has shown what its peer is. */
const NEGOTIATION_MS = 1000;

/** Updates `release` from one of the node's heartbeats. */
export function noteRelease(
  step: StepContext,
  sender: ClusterNode,
  link: Link,
  attributes?: Attributes,
): void {
  if (attributes?.protocolLevel !== undefined) return setRelease(step, sender, "current");
  const isNegotiating = link.inbound && link.isShareable === true;
  if (isNegotiating && (sender.release !== undefined || step.nowMs - link.createdAtMs < NEGOTIATION_MS))
    return;
  setRelease(step, sender, "foreign");
}

export function setRelease(step: StepContext, node: ClusterNode, release: ClusterNode["release"]): void {
  if (node.release === release) return;
  node.release = release;
  step.neighbours = undefined;
}

/** True if the peer is a slotmesh node that knows this node, but is unknown here, as after CLUSTER FORGET. */
const leadsToRemoved = (link: Link): boolean =>
  link.inbound && link.node === undefined && link.isShareable === true;

/** Replaces the digest in the settings version that a removed node is sent. */
const REMOVED_DIGEST = ":0";

/** True if the peer has announced its settings as it does to a removed node. */
export const treatsAsRemoved = (peer: ClusterNode): boolean =>
  peer.settingsVersion?.endsWith(REMOVED_DIGEST) === true;

/** A removed node that keeps running still has data and the nodes' password, so it must learn of revoked users. */
export function attributesForRemoved({ myself }: ClusterState, link: Link): Attributes | undefined {
  const { settingsVersion } = myself;
  if (settingsVersion === undefined || !leadsToRemoved(link)) return undefined;
  return { settingsVersion: settingsVersion.replace(/:.*/, REMOVED_DIGEST) };
}

/** Infers the kind of server from one of its heartbeats. */
export function dialectOf(
  link: Link,
  header: Header,
  attributes: Attributes | undefined,
  previous: BusDialect | undefined,
): BusDialect {
  if (link.isShareable) return "slotmesh";
  if ((header.flags & FLAG_LIGHT_HEADER) !== 0) return "valkey";
  // Redis 8 omits its extensions until it knows that the receiver supports them.
  return attributes?.shardId !== undefined || previous === "redis" ? "redis" : "redis7.0";
}

/** Stores a heartbeat's attributes. An absent attribute is cleared, except for the shard ID. */
export function applyAttributes(
  step: StepContext,
  sender: ClusterNode,
  attributes: Attributes | undefined,
): void {
  sender.clientAttributes = sender.dialect === "redis" ? undefined : attributes;
  if (sender.settingsVersion !== attributes?.settingsVersion) step.pending.routes = true;
  sender.settingsVersion = attributes?.settingsVersion;
  sender.indexes = attributes?.indexes;
  const shardId = attributes?.shardId;
  if (shardId === undefined) return;
  if (shardId !== sender.shardId && sender.id === step.state.myself.masterId) step.saveSoon();
  if (shardId !== sender.shardId) step.neighbours = undefined;
  sender.shardId = shardId;
  resolveShardSplit(step, sender);
}

/** A replaced master that keeps some slots forms a new shard. The promoted replica keeps the shard ID. */
function resolveShardSplit(step: StepContext, sender: ClusterNode): void {
  const { state } = step;
  const { myself } = state;
  if (!state.isCurrent || myself.slotCount === 0 || sender.slotCount === 0) return;
  if (myself.configEpoch >= sender.configEpoch || state.shardIdOf(myself) !== sender.shardId) return;
  // A master with a record leaves only once it has seen its successor's (../failover/in-sync/recovery.ts).
  if (state.term !== undefined && sender.release === "current") return;
  state.leaveShardId();
  step.saveSoon();
  step.markTopologyChanged();
}
