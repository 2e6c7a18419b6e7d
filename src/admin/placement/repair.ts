// Repairs the placement of a running cluster: survey, plan, confirm, apply. Running it again finishes an
// interrupted repair.
import { count } from "../../base/numbers.ts";
import { isAlive, type LiveCluster } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { requirePinningReplicas } from "../pinned/guards.ts";
import type { SlotMove } from "../reshard/slot-plan.ts";
import { requireNoOpenSlots, type SlotSurvey, surveyCluster } from "../reshard/survey.ts";
import type { PlacementOptions } from "./inventory.ts";
import { applySteps, type PlacedNode, type Step } from "./model.ts";
import { findNewMasters, planPlacement } from "./planner.ts";
import { checkReplicaMemory } from "./replica-memory.ts";
import { withoutReplicaMigration } from "./replica-migration.ts";
import { withSparesFirst } from "./sequence.ts";
import { type RunOptions, StepRunner } from "./step-runner.ts";
import { readPlacement } from "./survey.ts";
import { remainingProblems, stepText } from "./texts.ts";

export interface RepairOptions extends PlacementOptions, RunOptions {
  /** Accept a plan that makes a replica evict keys. Default: false. */
  readonly allowEviction?: boolean | undefined;
}

/** A plan, and the means to show and to run it. */
export class Repair {
  readonly steps: readonly Step[];
  /** The nodes as they are after the steps. */
  readonly result: readonly PlacedNode[];
  /** The shard that each moved node joins, named by its present master. */
  readonly #newMasters = new Map<string, string>();
  /** The masters that are without a replica at some point, because of the plan. */
  readonly #exposed = new Set<string>();

  constructor(
    private readonly cluster: LiveCluster,
    private readonly survey: SlotSurvey,
    private readonly nodes: readonly PlacedNode[],
    private readonly options: RepairOptions,
  ) {
    this.steps = withSparesFirst(nodes, planPlacement(nodes, options));
    const presentMasters = new Map<string, string>();
    let current = nodes;
    for (const step of this.steps) {
      const formerId = current.find(({ id }) => id === step.node)!.masterId;
      const shard = presentMasters.get(step.master) ?? step.master;
      (step.kind === "failover" ? presentMasters : this.#newMasters).set(step.node, shard);
      current = applySteps(current, [step]);
      const former = current.find(({ id, hasSlots }) => id === formerId && hasSlots);
      if (former !== undefined && !current.some((node) => node.masterId === former.id && node.isAlive))
        this.#exposed.add(former.id);
    }
    this.result = current;
  }

  /**
   * Returns the lines of the plan, with its warnings. Rejects if a replica lacks memory or pinned databases.
   * @param moves slots that move before the repair
   */
  async describe(moves: readonly SlotMove[] = []): Promise<string[]> {
    const { cluster, survey, options } = this;
    await requirePinningReplicas(cluster, survey, this.#newMasters);
    return [
      ...this.steps.map((step) => stepText(step, survey.nameOf)),
      ...Array.from(
        this.#exposed,
        (id) =>
          `Warning: ${survey.nameOf(id)} has no replica for a time, and with cluster-write-acks it then rejects writes. A spare node avoids this.`,
      ),
      ...(await checkReplicaMemory(cluster, survey, this.#newMasters, moves, options.allowEviction)),
    ];
  }

  async run(ui: OperatorUi): Promise<void> {
    const { cluster, survey, nodes, options } = this;
    const mayMigrate = this.#exposed.size === 0 ? [] : survey.nodes.filter(isAlive);
    await withoutReplicaMigration(cluster, mayMigrate, ui, () =>
      new StepRunner(cluster, nodes, options, ui).run(this.steps),
    );
  }
}

/**
 * Asks for confirmation only if there is a step to take. Rejects with an OperatorError if a slot is open or has
 * no live master, or if a node that a step needs fails meanwhile.
 * @returns the IDs of the empty masters that wait for slots; none after a dry run
 */
export async function repairPlacement(
  cluster: LiveCluster,
  options: RepairOptions,
  ui: OperatorUi,
): Promise<string[]> {
  const survey = await surveyCluster(cluster, ui);
  requireNoOpenSlots(survey);
  const nodes = await readPlacement(cluster, survey.nodes);
  const repair = new Repair(cluster, survey, nodes, options);
  if (repair.steps.length > 0 && !(await confirmAndRun(repair, [], ui))) return [];
  return findNewMasters(repair.result, options);
}

/** Implements `slotmesh rebalance --placement`, which also reports what it cannot repair. */
export async function rebalancePlacement(
  cluster: LiveCluster,
  { allowEviction }: Pick<RepairOptions, "allowEviction">,
  ui: OperatorUi,
): Promise<void> {
  const survey = await surveyCluster(cluster, ui);
  requireNoOpenSlots(survey);
  const repair = new Repair(cluster, survey, await readPlacement(cluster, survey.nodes), { allowEviction });
  const problems = remainingProblems(repair.result, survey);
  if (repair.steps.length === 0)
    return ui.printLine(problems.length === 0 ? "The placement is already safe." : problems.join("\n"));
  if (!(await confirmAndRun(repair, problems, ui))) return;
  ui.printLine(
    problems.length === 0 ? "The placement is safe." : "The placement is as safe as these nodes allow.",
  );
}

/** Returns false for a dry run. */
async function confirmAndRun(repair: Repair, notes: readonly string[], ui: OperatorUi): Promise<boolean> {
  const failovers = repair.steps.filter(({ kind }) => kind === "failover").length;
  const question = `Run ${count(failovers, "failover")} and ${count(repair.steps.length - failovers, "full sync")}?`;
  if (!(await ui.confirm([...(await repair.describe()), ...notes].join("\n"), question))) return false;
  await repair.run(ui);
  return true;
}
