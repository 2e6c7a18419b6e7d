// Implements `slotmesh rebalance --watch`: samples the load window after window, and rebalances when the policy
// decides to. Once the watch has started, a failure only makes it wait.
import { OperatorError } from "../../client/errors.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import type { OperatorUi } from "../operator-ui.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { isUnreachable, type NodeLine } from "../node-view.ts";
import { planByLoad } from "./load/plan.ts";
import { LOAD_TOLERANCE } from "./load/sample.ts";
import { LoadSampler } from "./load/sampler.ts";
import { LASTING_WINDOWS, WatchPolicy } from "./load/watch-policy.ts";
import { DEFAULT_WINDOW_MS, type Options } from "./operation.ts";
import { resolveWeights } from "./rebalance.ts";
import { type Plan, SlotMoves } from "./slot-moves.ts";
import type { Master, SlotMove } from "./slot-plan.ts";
import { measureKeys, requireNoOpenSlots, type SlotSurvey, surveyCluster } from "./survey.ts";

const RETRY_MS = 1000;

const STATUS_TEXTS = {
  idle: "The cluster is idle or nearly so.",
  balanced: "The load is balanced.",
  uneven: "The load is uneven. Checking whether the imbalance lasts.",
  rebalance: "The imbalance has lasted.",
} as const;

/** Runs the work once no other operation runs. */
type WithLock = (work: () => Promise<void>) => Promise<void>;

interface Settings {
  readonly windowMs: number;
  /** Weights by node ID. A weight applies to the node's shard, so it survives a failover. */
  readonly weights: ReadonlyMap<string, number>;
  readonly isDryRun: boolean;
  readonly allowEviction: boolean | undefined;
  readonly withLock: WithLock;
}

const stoppedMessage = (): string => "Stopped watching.";

/** Runs until it is interrupted, or rejects when the cluster is closed. A dry run only prints its plans. */
export async function watchLoad(
  cluster: LiveCluster,
  options: Options,
  ui: OperatorUi,
  withLock: WithLock,
): Promise<void> {
  const { windowMs = DEFAULT_WINDOW_MS, allowEviction } = options;
  const { nodes } = cluster.entry.initialView;
  const weights = await resolveWeights(nodes, options);
  const rule =
    `Slots move when a master is more than ${LOAD_TOLERANCE * 100}% off its share of the requests ` +
    `for ${LASTING_WINDOWS} windows of ${windowMs / 1000} s.`;
  const isDryRun = !(await ui.confirm(rule, "Keep rebalancing until Ctrl-C?"));
  await LoadSampler.use(cluster, ui, (sampler) =>
    new Watcher(cluster, ui, sampler, { windowMs, weights, isDryRun, allowEviction, withLock }).run(),
  );
}

const shardOf = (nodes: readonly NodeLine[], masterId: string): string[] => [
  masterId,
  ...nodes.filter((line) => line.masterId === masterId).map(({ id }) => id),
];

class Watcher {
  readonly #policy = new WatchPolicy();
  /** The last known members, through which the cluster is found again after a failure. */
  #members: readonly NodeLine[];
  /** The moves of the last plan that ran. Any other open slot belongs to an operator. */
  #ownMoves: readonly SlotMove[] = [];
  #failures = 0;
  #status = "";

  constructor(
    private readonly cluster: LiveCluster,
    private readonly ui: OperatorUi,
    private readonly sampler: LoadSampler,
    private readonly settings: Settings,
  ) {
    this.#members = cluster.entry.initialView.nodes;
  }

  async run(): Promise<never> {
    for (;;) {
      this.ui.interruptMessage = stoppedMessage;
      await this.#watchWindow().catch((error: unknown) => this.#recover(error));
    }
  }

  async #watchWindow(): Promise<void> {
    const survey = await this.#surveyIfHealthy();
    const masters = this.#mastersOf(survey);
    requireNoOpenSlots({ ...survey, unfinished: survey.unfinished.filter((move) => !this.#isOwn(move)) });
    if (survey.unfinished.length > 0) {
      await measureKeys(this.cluster, survey);
      return await this.#execute(survey, masters, { moves: [], notes: [] });
    }
    const sample = await this.sampler.sample(survey, this.settings.windowMs);
    const decision = this.#policy.onSample(masters, sample, monotonicMs());
    if (decision.kind !== "collecting") this.#report(STATUS_TEXTS[decision.kind]);
    if (decision.kind !== "rebalance") return;
    const plan = await planByLoad(this.cluster, survey, masters, decision.sample, {
      ...this.settings,
      pinned: decision.pinned,
    });
    await this.#execute(survey, masters, plan);
  }

  #isOwn({ source, target, slots }: SlotMove): boolean {
    const own = this.#ownMoves.filter((move) => move.source === source && move.target === target);
    return slots.every((slot) => own.some((move) => move.slots.includes(slot)));
  }

  async #execute(survey: SlotSurvey, masters: readonly Master[], plan: Plan): Promise<void> {
    const moves = new SlotMoves(this.cluster, survey, masters, this.ui, plan);
    await moves.check();
    this.ui.printLine(moves.text);
    if (this.settings.isDryRun) return;
    if (plan.moves.length > 0) this.#ownMoves = plan.moves;
    this.#policy.onMovesStarted(
      plan.moves.map(({ slots, target }) => ({ slots, targetShard: shardOf(survey.nodes, target) })),
    );
    await this.settings.withLock(() => moves.run(() => this.#surveyIfHealthy()));
  }

  /** Waits for running migrations, including those of other operators. Rejects if any node is unreachable. */
  async #surveyIfHealthy(): Promise<SlotSurvey> {
    const survey = await surveyCluster(this.cluster, this.ui);
    if (survey.nodes.length === 1) throw new OperatorError("the cluster has only one node");
    this.#members = survey.nodes;
    const absent = survey.nodes.find(isUnreachable);
    if (absent === undefined) return survey;
    throw new OperatorError(
      `${survey.nameOf(absent.id)} is unreachable: start it, or remove it with slotmesh drain`,
    );
  }

  #mastersOf({ masters, nodes }: SlotSurvey): Master[] {
    return masters.map(({ id, slots }) => {
      const [weight = 1] = shardOf(nodes, id).flatMap((member) => this.settings.weights.get(member) ?? []);
      return { id, slots, weight, role: "both" };
    });
  }

  /** Waits, then reconnects. Tries the members in turn, because any of them may have left the cluster. */
  async #recover(error: unknown): Promise<void> {
    if (!(error instanceof OperatorError)) throw error;
    this.#policy.onFailure();
    this.#report(`Waiting: ${error.message.split("\n")[0]}`);
    do await this.cluster.pause(RETRY_MS);
    while (!(await this.cluster.rediscover(this.#members[this.#failures++ % this.#members.length]!)));
  }

  #report(status: string): void {
    if (status !== this.#status) this.ui.printLine(`${new Date(nowMs()).toISOString()} ${status}`);
    this.#status = status;
  }
}
