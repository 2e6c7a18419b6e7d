// The shards of a cluster that the pool's owner already watches, and therefore lists. Unlike `ClusterShards`, this set
// has no timer and sends no request of its own, and it follows a redirect only to a listed node.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { type Address, addressText, isSameAddress } from "../../client/address.ts";
import { parseRedirect } from "../../client/redirect.ts";
import { slotOf } from "../../client/slots.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { Log } from "../../io/serving/log.ts";
import type { Sharding } from "../../resp/sharded-connection.ts";
import { Pool } from "../pool.ts";
import { Pinning } from "../upstream/pinning.ts";
import { type ConnectionProfile, keyOf } from "../upstream/profile.ts";
import type {
  ClusterSlots,
  Links,
  MasterWatcher,
  Redirects,
  RedirectTarget,
  ShardSet,
} from "../upstream/shard-set.ts";
import { ProxyShard } from "../upstream/shard.ts";
import { innerPoolSettings } from "./settings.ts";

const SETTINGS = innerPoolSettings("listed");
/** Every failure reaches the caller as a reply. */
const NO_LOG = Object.assign(new Log(undefined, nowMs), { level: "nothing" });

export class ListedNode extends ProxyShard {
  /** @param announced the address in redirects */
  constructor(readonly announced: Address) {
    super(
      { name: addressText(announced), weight: 1, address: announced },
      SETTINGS,
      NO_LOG,
      monotonicMs,
      () => {},
    );
  }

  override get sharding(): Sharding {
    return "slot";
  }
}

export abstract class ListedShards<Node extends ListedNode = ListedNode> implements ShardSet, Redirects {
  readonly settings = SETTINGS;
  shards: readonly Node[] = [];
  nodes: readonly Node[] = [];
  revision = 0;
  readonly isLocated = true;
  readonly refusedCount = 0;
  readonly redirects = this;
  readonly slots: ClusterSlots = {
    masterOf: (slot) => this.#owners[slot],
    movedAtMs: new Float64Array(SLOT_COUNT),
    movedAtSteadyMs: new Float64Array(SLOT_COUNT),
  };
  // The clients of this set neither select a database nor subscribe.
  readonly pinning = new Pinning(
    () => [],
    () => {},
  );
  readonly watchers = new Set<MasterWatcher>();
  readonly newMasters = [];
  readonly subscribed = undefined;
  readonly pool: Pool = new Pool(SETTINGS, NO_LOG, () => Promise.resolve([]), this);
  #owners: readonly (Node | undefined)[] = [];
  readonly #links = new Map<string, Links>();

  abstract syncMasters(): Promise<void>;
  abstract refreshTopology(): void;

  /**
   * @param nodes at least one node. The first one receives the requests for unassigned slots.
   * @param owners the master of each slot
   */
  protected list(nodes: readonly Node[], owners: readonly (Node | undefined)[]): void {
    const movedAtMs = this.revision++ === 0 ? 0 : nowMs();
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      if (owners[slot] !== this.#owners[slot]) this.slots.movedAtMs[slot] = movedAtMs;
    const masters = [...new Set(owners)].filter((owner) => owner !== undefined);
    this.shards = masters.length > 0 ? masters : nodes.slice(0, 1);
    this.nodes = nodes;
    this.#owners = owners;
    this.#links.clear();
  }

  get servingNodes(): readonly Node[] {
    return this.nodes;
  }

  partitionOf(bytes: Uint8Array, from: number, to: number): number {
    return slotOf(bytes, from, to);
  }

  shardAt(slot: number): Node {
    return this.#owners[slot] ?? this.nodes[0]!;
  }

  isServedBy(slot: number, shard: ProxyShard): boolean {
    return this.#owners[slot] === shard;
  }

  linksOf(profile: ConnectionProfile): Links {
    return this.#links.getOrInsertComputed(keyOf(profile), () => {
      const byNode = new Map(this.nodes.map((node) => [node, node.link(profile, 0)]));
      const writes = Array.from({ length: SLOT_COUNT }, (_, slot) => byNode.get(this.shardAt(slot))!);
      return { writes, reads: writes, all: this.shards.map((shard) => byNode.get(shard)!) };
    });
  }

  /** Also closes the connections with a pending request, which ends a blocked command. */
  release(profile: ConnectionProfile): void {
    this.#links.delete(keyOf(profile));
    for (const node of this.nodes) {
      node.link(profile, 0).end();
      node.release(profile);
    }
  }

  followRedirect(error: string): RedirectTarget | undefined {
    const redirect = parseRedirect(error);
    if (redirect === undefined) return undefined;
    const exact = this.nodes.find(
      ({ address, announced }) => isSameAddress(address, redirect) || isSameAddress(announced, redirect),
    );
    // A node may be announced by a hostname that the list does not use.
    const onPort = this.nodes.filter(({ announced }) => announced.port === redirect.port);
    const shard = exact ?? (onPort.length === 1 ? onPort[0] : undefined);
    return shard && { shard, isAsking: redirect.kind === "ASK" };
  }

  subscribedOn(): undefined {}
  reconfigure(): void {}
  retire(): void {}

  stop(): void {
    for (const node of this.nodes) node.close();
  }
}
