// Finds the masters of a deployment: a cluster or a single server of slotmesh, Redis or Valkey.
import { levelInInfo } from "../base/protocol-level.ts";
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { isAlive, LiveCluster } from "../admin/live-cluster.ts";
import {
  ALL_SLOTS,
  countSlots as countRanges,
  type NodeLine,
  requireFilled,
  viewOf,
} from "../admin/node-view.ts";
import { withHint } from "../admin/text/connection-hints.ts";
import { count } from "../base/numbers.ts";
import { printableLine } from "../base/printable.ts";
import {
  addRanges,
  countSlots,
  emptyBitmap,
  firstShared,
  hasSlot,
  type SlotRange,
} from "../base/slot-bitmap.ts";
import { CommandLink, withLink } from "../client/command-link.ts";
import { ignoreErrorReply, OperatorError } from "../client/errors.ts";
import { identify } from "../client/identify.ts";
import { readClusterInfo, readOptionalInfo, type Requester } from "../client/info.ts";
import type { Target } from "../client/resp-client.ts";
import { PINNED_DATABASES_FIELD } from "../engine/pinned-slots.ts";
import { pollUntil } from "../io/time/polling.ts";
import {
  attributesIn,
  type Info,
  isClusterOk,
  numberedIn,
  type Product,
  releaseIn,
} from "../resp/info-fields.ts";
import { fieldsOf } from "../resp/reply-reader.ts";
import { keySlot, type SlotLayout } from "./key-slots.ts";

/** How long the masters may disagree about the slot owners, as they do for a moment during a migration. */
const AGREEMENT_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS = 10_000;
const RETRY_MS = 100;
/** The Redis version that Valkey reports with `extended-redis-compatibility yes`. */
const VALKEY_AS_REDIS = "7.2.4";
/** A server that serializes or loads a large value can be busy for a long time. */
export const REPLY_TIMEOUT_MS = 120_000;

/** A server's clock minus this machine's. */
export interface ClockOffset {
  readonly ms: number;
  /** The greatest error of the measurement. */
  readonly errorMs: number;
}

/** A master of a cluster as the master describes itself, or a single server with all slots. */
export interface CopiedShard extends SlotLayout, Pick<NodeLine, "slots" | "openSlots" | "migratingSlots"> {
  /** Undefined for a single server. */
  readonly nodeId: string | undefined;
  readonly address: string;
  /** The address with the credentials. */
  readonly target: Target;
  /** Undefined if the user may not run INFO. */
  readonly product: Product | undefined;
  readonly version: string | undefined;
  /** Set if the server is slotmesh. */
  readonly protocolLevel?: number | undefined;
  /** Set if the server is the proxy. It replaces advice about permissions, which cannot enable what the proxy lacks. */
  readonly proxyRemedy?: string | undefined;
  /** Set by `withClocks`. */
  readonly clock?: ClockOffset | undefined;
}

export interface Deployment {
  readonly entry: Target;
  /** False for a standalone server, and for a slotmesh node that has never joined a cluster. */
  readonly isCluster: boolean;
  /** The masters, ordered by their first slot. Masters without slots come last. Every assigned slot has one owner. */
  readonly shards: readonly CopiedShard[];
}

export interface SurveyOptions {
  /** True to accept a cluster that works with unassigned slots (`cluster-require-full-coverage no`). Default: false. */
  readonly allowsUnassigned?: boolean;
}

/** Returns a predicate for the keys in the shard's slots. */
export function ownershipOf(shard: CopiedShard): (database: number, key: Uint8Array) => boolean {
  if (shard.nodeId === undefined) return () => true;
  const owned = emptyBitmap();
  addRanges(owned, shard.slots);
  return (database, key) => hasSlot(owned, keySlot(shard, database, key));
}

export const proxyRemedyOf = ({ shards }: Deployment): string | undefined => shards[0]?.proxyRemedy;

/** Such as `127.0.0.1:8001 (Redis 8.8.0, 3 masters)`. */
export function deploymentText({ entry, isCluster, shards }: Deployment): string {
  const products = shards.flatMap(({ product, version }) => (product ? `${product} ${version}` : []));
  const kind = shards[0]?.proxyRemedy === undefined ? "single server" : "proxy";
  const size = isCluster ? count(shards.length, "master") : kind;
  const unassigned = SLOT_COUNT - countRanges(shards.flatMap(({ slots }) => slots));
  const gaps = unassigned > 0 ? [count(unassigned, "unassigned slot")] : [];
  return `${entry.host}:${entry.port} (${[...new Set(products), size, ...gaps].join(", ")})`;
}

/** Connects to a server. Rejects with an OperatorError that suggests the flag to correct. */
export const connectServer = (target: Target): Promise<CommandLink> =>
  CommandLink.open(target, CONNECT_TIMEOUT_MS, REPLY_TIMEOUT_MS).catch((error: unknown) =>
    Promise.reject(withHint(error, target)),
  );

/** Rejects with an OperatorError if a slot has no reachable owner. Leaves no connection open. */
export async function surveyDeployment(entry: Target, options: SurveyOptions = {}): Promise<Deployment> {
  const { kind, product, version, info, target } = await withLink(connectServer(entry), async (link) => {
    const identity = await identify(link).catch((error: unknown) => Promise.reject(withHint(error, entry)));
    const mayBeProxy = identity.kind === "proxy" || (identity.kind === "single" && identity.info.size === 0);
    const needsSelect = mayBeProxy && (await link.ask("SELECT", 0).catch(ignoreErrorReply)) !== undefined;
    return { ...identity, target: needsSelect ? { ...entry, needsSelect } : entry };
  });
  const address = `${entry.host}:${entry.port}`;
  if (kind === "sentinel") throw sentinelError(address, info);
  const shards = kind === "cluster" ? await surveyMasters(entry, product, options) : undefined;
  const slots = { slots: [ALL_SLOTS], openSlots: [], migratingSlots: [] };
  const proxyRemedy = kind === "proxy" ? proxyRemedyFor(address, info) : undefined;
  const protocolLevel = levelInInfo(info);
  const single: CopiedShard = {
    nodeId: undefined,
    address,
    target,
    ...slots,
    product,
    version,
    protocolLevel,
    proxyRemedy,
  };
  if (shards === undefined) return { entry: target, isCluster: false, shards: [single] };
  return { entry: { ...target, wantsNodeAddresses: true }, isCluster: true, shards };
}

function proxyRemedyFor(address: string, info: Info): string {
  const node = attributesIn(info, "shard0").get("addr");
  const example = node ? `, such as ${printableLine(node)}` : "";
  return `${address} is a proxy. If it serves a cluster, name a node instead${example}.`;
}

function sentinelError(address: string, info: Info): OperatorError {
  const masters = [...numberedIn(info, "master").values()].map((master) => master.get("address"));
  const named = masters.length === 0 ? "" : ` (${printableLine(masters.join(", "))})`;
  return new OperatorError(
    `${address} is a sentinel, which has no data. Name the address of its master${named}.`,
  );
}

/** Returns undefined for a slotmesh node without peers and slots. With `cluster-solo no`, it can still be backed up. */
async function surveyMasters(
  target: Target,
  product: Product | undefined,
  { allowsUnassigned = false }: SurveyOptions,
): Promise<readonly CopiedShard[] | undefined> {
  const cluster = await LiveCluster.connect(target);
  try {
    if (cluster.isAlone && (product ?? "slotmesh") === "slotmesh") return undefined;
    let problem: string | undefined;
    const check = async (): Promise<readonly CopiedShard[] | false> => {
      const shards = await readMasters(cluster);
      problem = coverageProblem(shards);
      if (problem !== undefined && allowsUnassigned)
        problem = coverageProblem(shards, await requiredSlots(cluster, shards));
      return problem === undefined && shards.toSorted((a, b) => firstSlotOf(a) - firstSlotOf(b));
    };
    const shards = await pollUntil(check, { intervalMs: RETRY_MS, timeoutMs: AGREEMENT_TIMEOUT_MS });
    if (shards !== undefined) return shards;
    throw new OperatorError(`${problem}: run slotmesh doctor ${cluster.entry.address}`);
  } finally {
    cluster.close();
  }
}

/** A cluster that is up needs only the slots that some master knows an owner of, even a failed one. */
async function requiredSlots(
  cluster: LiveCluster,
  shards: readonly CopiedShard[],
): Promise<readonly SlotRange[]> {
  if (!isClusterOk(await readClusterInfo(cluster.entry).catch(ignoreErrorReply))) return [ALL_SLOTS];
  const nodes = [cluster.entry, ...shards.map(({ nodeId }) => cluster.node(nodeId!))];
  const lines = (await Promise.all(nodes.map(viewOf))).flatMap((view) => view.nodes);
  const assigned = lines.flatMap(({ slots }) => slots);
  return assigned.length === 0 ? [ALL_SLOTS] : assigned;
}

const firstSlotOf = ({ slots }: CopiedShard): number => slots[0]?.start ?? SLOT_COUNT;

async function readMasters(cluster: LiveCluster): Promise<readonly CopiedShard[]> {
  const { nodes } = await viewOf(cluster.entry);
  const masters = nodes.filter((line) => line.masterId === undefined && isAlive(line));
  const shards = await Promise.all(
    masters.map((line) =>
      readMaster(cluster, line).catch((error: unknown) => {
        if (line.slots.length > 0 || !(error instanceof OperatorError)) throw error;
        return undefined;
      }),
    ),
  );
  return withCommonLayout(shards.filter((shard) => shard !== undefined));
}

/**
 * A slotmesh cluster has no databases from 1 up but pinned ones. It therefore counts as pinned even if no master
 * shows the directive, which the user may be unable to read, and which may be turned on during a copy.
 */
function withCommonLayout(shards: readonly CopiedShard[]): CopiedShard[] {
  const stated = new Set(shards.map((shard) => shard.pinsDatabases));
  const mayBeSlotmesh = shards.some(({ product = "slotmesh" }) => product === "slotmesh");
  const pinsDatabases = stated.has(true) || (mayBeSlotmesh && !stated.has(false));
  return shards.map((shard) => ({ ...shard, pinsDatabases }));
}

/** Returns true for a master that shows the directive, false for Valkey, and otherwise undefined. */
async function readPinning(node: Requester, info: Info): Promise<boolean | undefined> {
  if (info.has(PINNED_DATABASES_FIELD)) return true;
  const { product } = releaseIn(info);
  if (product !== undefined) return product === "Valkey" ? false : undefined;
  // Unlike INFO, HELLO needs no permission.
  const hello = fieldsOf(await node.ask("HELLO", 2).catch(ignoreErrorReply));
  return hello.get("server") === "valkey" || hello.get("version") === VALKEY_AS_REDIS ? false : undefined;
}

/** Returns undefined if the node has become a replica. */
async function readMaster(cluster: LiveCluster, line: NodeLine): Promise<CopiedShard | undefined> {
  const node = await cluster.connectTo(line);
  const [{ myself }, info] = await Promise.all([viewOf(node), readOptionalInfo(node)]);
  if (myself.masterId !== undefined) return undefined;
  requireFilled(myself);
  const { id: nodeId, slots, openSlots, migratingSlots } = myself;
  const { address, target } = node;
  const pinsDatabases = await readPinning(node, info);
  return {
    nodeId,
    address,
    target,
    slots,
    openSlots,
    migratingSlots,
    pinsDatabases,
    ...releaseIn(info),
    protocolLevel: levelInInfo(info),
  };
}

/** Describes a slot that two shards have, or the required slots that none has. Otherwise returns undefined. */
export function coverageProblem(
  shards: readonly Pick<CopiedShard, "slots">[],
  required: readonly SlotRange[] = [ALL_SLOTS],
): string | undefined {
  const covered = emptyBitmap();
  for (const { slots } of shards) {
    const shared = firstShared(covered, slots);
    if (shared !== undefined) return `two masters claim slot ${shared}`;
    addRanges(covered, slots);
  }
  const coveredCount = countSlots(covered);
  addRanges(covered, required);
  const missing = countSlots(covered) - coveredCount;
  return missing === 0 ? undefined : `no working master serves ${count(missing, "slot")}`;
}
