// Starts one snapshot per master. With slotmesh's write hold (server/replication/write-hold.ts), the snapshots are one
// consistent cut. Other servers receive PSYNC at the same time, but each chooses when its snapshot starts.
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import { monotonicMs } from "../../io/clock.ts";
import { HOLD_LEASE_EXPIRED, MAX_HOLD_LEASE_MS } from "../../replication/psync.ts";
import { type NodeLine, parseView } from "../../admin/node-view.ts";
import type { Deployment } from "../deployment.ts";
import { isTemporary, PsyncPostponed, PsyncRefused, ReplicaLink } from "../source/replica-link.ts";
import type { Guarantee } from "../source/stored/manifest.ts";
import {
  assignSlots,
  type FileSlots,
  readViews,
  requireNoFailover,
  requireSameSlots,
  TopologyChanged,
} from "./topology.ts";

/** The masters enforce the lease, so the first attempt cannot pause writes for longer. */
const FIRST_LEASE_MS = 50;

/** The connections to all masters, in the order of the shards. */
export class MasterLinks {
  private constructor(
    readonly deployment: Deployment,
    readonly links: readonly ReplicaLink[],
    /** True if every master supports the write hold. */
    readonly canHold: boolean,
  ) {}

  /** Pauses nothing and starts no snapshot. Rejects with PsyncRefused if the user lacks a permission. */
  static async open(deployment: Deployment): Promise<MasterLinks> {
    const opening = deployment.shards.map(({ target }) => ReplicaLink.open(target, { isRdbOnly: true }));
    try {
      const links = await Promise.all(opening);
      return new MasterLinks(deployment, links, (await Promise.all(links.map(supportsHold))).every(Boolean));
    } catch (error) {
      for (const result of await Promise.allSettled(opening))
        if (result.status === "fulfilled") result.value.close();
      throw error;
    }
  }

  get guarantee(): Guarantee {
    return this.canHold || this.links.length === 1 ? "consistent-cut" : "per-shard";
  }

  /** Also ends the write holds. */
  close(): void {
    for (const link of this.links) link.close();
  }
}

async function supportsHold(link: ReplicaLink): Promise<boolean> {
  try {
    await link.ask("REPLCONF", "write-hold", 0);
    return true;
  } catch (error) {
    if (!(error instanceof NodeReplyError)) throw error;
    if (error.reply.startsWith("ERR ")) return false;
    throw error.reply.startsWith("NOPERM ") ? new PsyncRefused(error.message) : error;
  }
}

export interface Snapshots {
  readonly slots: readonly FileSlots[];
  /** Resolves when the link's RDB can be read. */
  untilStarted(link: ReplicaLink): Promise<unknown>;
  /** Rejects with TopologyChanged if the snapshots do not add up to the deployment's data. */
  confirm(downloaded: Promise<unknown>): Promise<void>;
}

/** Starts the snapshots of one backup, in one or more attempts. */
export class SnapshotStarter {
  /** An upper bound for the longest time that a master has held its writes in any attempt. */
  pauseMs = 0;
  #leaseMs = FIRST_LEASE_MS;

  /** Rejects with PsyncPostponed or TopologyChanged if another attempt may succeed. */
  start(masters: MasterLinks): Promise<Snapshots> {
    return masters.canHold ? this.#startCut(masters) : startSeparately(masters.deployment);
  }

  async #startCut({ deployment, links }: MasterLinks): Promise<Snapshots> {
    const lines = await this.#holdAndSync(links);
    if (lines.some((line) => (line !== "") !== deployment.isCluster))
      throw new TopologyChanged("a node has joined or left the cluster");
    const untilStarted = async (): Promise<void> => {};
    if (!deployment.isCluster) return { ...singleServer(deployment), untilStarted };
    const masters = lines.map((line) => parseView(line).myself);
    const slots = assignSlots(deployment.shards, masters);
    return { slots, untilStarted, confirm: () => requireNoFailover(deployment, masters) };
  }

  /** Takes two round trips, and does nothing else while writes wait. Returns each master's CLUSTER NODES line. */
  async #holdAndSync(links: readonly ReplicaLink[]): Promise<string[]> {
    const leaseMs = this.#leaseMs;
    const startedAtMs = monotonicMs();
    try {
      const lines = await Promise.all(links.map((link) => link.ask("REPLCONF", "write-hold", leaseMs)));
      await Promise.all(links.map((link) => link.psync()));
      return lines.map(String);
    } catch (error) {
      if (error instanceof PsyncPostponed && error.message.endsWith(HOLD_LEASE_EXPIRED))
        this.#leaseMs = Math.min(MAX_HOLD_LEASE_MS, 2 * leaseMs);
      const isPostponed = error instanceof NodeReplyError && isTemporary(error.reply);
      throw isPostponed ? new PsyncPostponed(error.message) : error;
    } finally {
      this.pauseMs = Math.max(this.pauseMs, Math.min(leaseMs, monotonicMs() - startedAtMs));
    }
  }
}

const singleServer = ({ shards }: Deployment): Omit<Snapshots, "untilStarted"> => ({
  slots: shards.map(({ slots }) => ({ slots, importingSlots: [] })),
  confirm: async () => {},
});

/** A key that moves between two snapshots could be in neither, so no slot may move until the last file is complete. */
async function startSeparately(deployment: Deployment): Promise<Snapshots> {
  const untilStarted = (link: ReplicaLink): Promise<unknown> => link.psyncWhenReady();
  if (!deployment.isCluster) return { ...singleServer(deployment), untilStarted };
  const readMasters = async (): Promise<NodeLine[]> => (await readViews(deployment)).map((v) => v.myself);
  const masters = await readMasters();
  requireNoOpenSlot(masters);
  return {
    slots: assignSlots(deployment.shards, masters),
    untilStarted,
    confirm: async (downloaded) => {
      await downloaded;
      requireSameSlots(masters, await readMasters());
      await requireNoFailover(deployment, masters);
    },
  };
}

export function requireNoOpenSlot(masters: readonly Pick<NodeLine, "openSlots">[]): void {
  const [slot] = masters.flatMap(({ openSlots }) => openSlots);
  if (slot !== undefined)
    throw new OperatorError(
      `slot ${slot} is being migrated, and these servers cannot take a consistent cut, so the backup could lack keys. Run it again when the migration has finished.`,
    );
}
