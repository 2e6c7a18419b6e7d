// Starts atomic slot migrations between named nodes, follows their phases and checks the final state.
import { EXPORTED_DATABASE, IMPORTING_DATABASE } from "../../../../../assembly/abi.ts";
import type { SlotMigrationJob } from "../../../../../src/commands/migration.ts";
import { untilSolved } from "../../cluster.ts";
import { beginAtomicMigration } from "../../migrations.ts";
import type { Testbed } from "./testbed.ts";

/** The slots of m0 that the scenarios migrate. */
export const SLOTS: readonly number[] = [0, 1, 2];
/** Time allowed after the last fault for every migration to end. A silent peer times out after 10 s. */
const END_MS = 11_000;
const CONVERGENCE_MS = 30_000;

const jobsOf = (bed: Testbed, name: string): readonly SlotMigrationJob[] =>
  bed.server(name).node!.layers.migration.slotMigrations.jobs;
const isOver = ({ endedAtMs }: SlotMigrationJob): boolean => endedAtMs !== undefined;

/** An export, as its source reports it. */
export class Export {
  private constructor(
    private readonly bed: Testbed,
    private readonly source: string,
    private readonly id: string,
  ) {}

  /** Starts migrating consecutive slots. Resolves before the source has connected to the target. */
  static async start(bed: Testbed, from: string, to: string, slots = SLOTS): Promise<Export> {
    const known = new Set(jobsOf(bed, from).map(({ id }) => id));
    const find = (): SlotMigrationJob | undefined =>
      jobsOf(bed, from).find(({ id, operation }) => operation === "export" && !known.has(id));
    bed.sim.note(`* migrate slots ${slots} from ${from} to ${to}`);
    const reply = beginAtomicMigration(bed.server(from), bed.server(to), slots[0]!, slots.at(-1));
    if (!(await bed.sim.poll(() => find() !== undefined, 1000, 1)))
      throw new Error(`${from} did not start the migration: ${await reply}`);
    return new Export(bed, from, find()!.id);
  }

  get job(): SlotMigrationJob {
    return jobsOf(this.bed, this.source).find(({ id }) => id === this.id)!;
  }

  /** Waits until the export has ended, and returns its final state. */
  async result(timeoutMs = 5000): Promise<SlotMigrationJob> {
    await this.bed.until(() => isOver(this.job), timeoutMs);
    return this.job;
  }
}

/** Fails the simulation if two masters ever have the same config epoch. */
export function requireUniqueEpochs(bed: Testbed): void {
  const mastersByEpoch = new Map<number, string>();
  const watch = async (): Promise<never> => {
    for (;;) {
      for (const name of bed.names.filter((one) => bed.isMaster(one))) {
        const { configEpoch } = bed.state(name).myself;
        const other = mastersByEpoch.get(configEpoch) ?? name;
        if (other !== name) throw new Error(`${name} and ${other} both got epoch ${configEpoch}`);
        mastersByEpoch.set(configEpoch, name);
      }
      await bed.sim.sleep(20);
    }
  };
  void bed.sim.spawn(watch());
}

function findLeftover(bed: Testbed, slots: readonly number[]): string | undefined {
  for (const slot of slots) {
    const owner = bed.ownerOf(slot);
    if (owner === undefined) return `slot ${slot} has no owner`;
    for (const name of bed.names) {
      if (bed.keyCount(name, slot, IMPORTING_DATABASE) + bed.keyCount(name, slot, EXPORTED_DATABASE) > 0)
        return `${name} still has hidden keys of slot ${slot}`;
      const expected = (bed.masterOf(name) ?? name) === owner ? bed.keyCount(owner, slot) : 0;
      const count = bed.keyCount(name, slot);
      if (count !== expected) return `${name} has ${count} keys of slot ${slot} instead of ${expected}`;
    }
  }
  return undefined;
}

/**
 * Ends all faults. Rejects unless all migrations end, the nodes agree, no slot is open, and only the shard
 * that owns a slot has keys of it.
 */
export async function verifyConvergence(bed: Testbed, slots = SLOTS): Promise<void> {
  bed.heal();
  bed.restart(...bed.names);
  await bed.until(() => bed.names.every((name) => jobsOf(bed, name).every(isOver)), END_MS);
  // Check twice, because a node may delete keys after a delay.
  for (const waitMs of [0, 5000]) {
    await bed.sim.sleep(waitMs);
    await bed.untilAgreed(CONVERGENCE_MS);
    await untilSolved(
      bed.sim,
      CONVERGENCE_MS,
      async () => bed.disagreement() ?? bed.openSlots()[0] ?? findLeftover(bed, slots),
    );
  }
}
