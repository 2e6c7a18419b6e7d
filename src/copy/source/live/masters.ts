// Keeps a connection to each master of a live deployment, and detects a slot migration, a failover or a restart.
// Each of these moves keys to a server that a scan may have passed already.
import { OperatorError } from "../../../client/errors.ts";
import { every, type Timer } from "../../../io/clock.ts";
import { viewOf } from "../../../admin/node-view.ts";
import type { Deployment, CopiedShard } from "../../deployment.ts";
import { slotsText } from "../source-master.ts";
import { readOptionalInfo } from "../../../client/info.ts";
import { createReadingLink } from "./link.ts";
import type { CommandLink } from "../../../client/command-link.ts";

/** The checks also keep the server's `timeout` from closing an idle connection. */
const CHECK_INTERVAL_MS = 1000;

export interface Master {
  readonly shard: CopiedShard;
  readonly link: CommandLink;
}

export class LiveMasters {
  readonly all: readonly Master[];
  readonly #timer: Timer;
  /** The configEpoch of each master, or the role of a single server, at the first check. */
  #first: readonly string[] | undefined;
  #failure: unknown;

  private constructor(deployment: Deployment) {
    this.all = deployment.shards.map((shard) => ({ shard, link: createReadingLink(shard.target) }));
    this.#timer = every(CHECK_INTERVAL_MS, () => void this.check().catch(() => {}));
  }

  /** Rejects with an OperatorError if a slot is being migrated, or if the survey is out of date. */
  static async open(deployment: Deployment): Promise<LiveMasters> {
    const masters = new LiveMasters(deployment);
    await masters.check().catch((error: unknown) => {
      masters.close();
      throw error;
    });
    return masters;
  }

  /** Throws the error of an earlier check. */
  throwIfChanged(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Rejects with an OperatorError unless each master has served the same slots since `open`. */
  async check(): Promise<void> {
    try {
      const states = await Promise.all(this.all.map(stateOf));
      const first = (this.#first ??= states);
      // Epochs reveal a slot that has moved away and back. If two masters had the same epoch, one
      // increments it to resolve the collision, so a change proves nothing.
      const changed = this.all.find((_, i) => states[i] !== first[i]);
      if (changed && new Set(first).size === first.length)
        throw changeError(changed, "changed its role or slots");
    } catch (error) {
      this.#failure ??= error;
    }
    this.throwIfChanged();
  }

  close(): void {
    this.#timer.stop();
    for (const { link } of this.all) link.close();
  }
}

/** Runs `use` with connections to the masters, and closes them afterwards. */
export async function withLiveMasters<T>(
  deployment: Deployment,
  use: (masters: LiveMasters) => Promise<T>,
): Promise<T> {
  const masters = await LiveMasters.open(deployment);
  return await use(masters).finally(() => masters.close());
}

async function stateOf(master: Master): Promise<string> {
  const { shard, link } = master;
  if (shard.nodeId === undefined) return (await readOptionalInfo(link, "replication")).get("role") ?? "";
  const { myself } = await viewOf(link);
  if (myself.id !== shard.nodeId || myself.masterId !== undefined)
    throw changeError(master, "is no longer the master of its shard");
  if (myself.openSlots.length > 0) throw changeError(master, `is migrating slot ${myself.openSlots[0]}`);
  if (slotsText(myself.slots) !== slotsText(shard.slots))
    throw changeError(master, "has gained or lost slots");
  return String(myself.configEpoch);
}

const changeError = ({ link }: Master, change: string): OperatorError =>
  new OperatorError(
    `${link.address} ${change}, so keys could be missed. Run the command again when the migration or failover has finished.`,
  );
