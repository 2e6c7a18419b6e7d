// The background tasks of a host: it keeps its nodes in the cluster, repairs the placement, and tracks whether the
// host is ready. The check of the nodes has a loop of its own, because a repair or a silent peer can take long.
import type { Address } from "../../client/address.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import type { Target } from "../../client/resp-client.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { pathAndReasonOf } from "../../io/disk.ts";
import { SharedQuery } from "../../io/shared-query.ts";
import { idOf, type NodeReport } from "../node-view.ts";
import { failOverUnhealthy } from "./planned-failover.ts";
import { addressesOf, type HostLog, type HostSettings, type RecordStore } from "./host.ts";
import { Membership } from "./membership.ts";
import { checkNode, type NodeCheck } from "./node-check.ts";
import { HostRepair } from "./repair.ts";
import { RepairSchedule } from "./repair-schedule.ts";
import type { SharedState } from "./shared-state.ts";
import type { Network } from "./survey.ts";

const IDLE_INTERVAL_MS = 1000;
/** The interval while something is about to change. It grows to the idle interval if nothing does. */
const BUSY_INTERVAL_MS = 100;
/** Each further this many nodes in the cluster add an idle interval, because every view lists them all. */
const NODES_PER_INTERVAL = 100;
/** A host delays its readiness for at most this long while another host repairs or stops. */
const MAX_REPAIR_WAIT_MS = 30_000;
const STARTING = "the nodes are starting";

export interface AgentParts {
  readonly settings: HostSettings;
  readonly pool: LinkPool;
  readonly resolve: Network["resolve"];
  readonly targetOf: (address: Address) => Target;
  readonly record: RecordStore;
  readonly state: SharedState;
  readonly log: HostLog;
  /** Called when `problem` may have changed. */
  readonly onChange: () => void;
}

export class HostAgent {
  readonly #membership: Membership;
  readonly #repair: HostRepair;
  readonly #schedule = new RepairSchedule();
  readonly #check = new SharedQuery(() => this.#runCheck());
  #membershipProblem: string | undefined = STARTING;
  #nodeProblem: string | undefined = STARTING;
  #checks: readonly NodeCheck[] = [];
  /**
   * After a start or a disk error, a repair precedes the readiness, so that a rolling restart stops the next host
   * only when this one has its masters back.
   */
  #awaitsRepair = true;
  #firstAttemptAtMs: number | undefined;
  #repairError: string | undefined;
  #clusterSize = 0;
  #isStopped = false;

  constructor(private readonly parts: AgentParts) {
    const { ask } = parts.pool;
    this.#membership = new Membership({ ...parts, network: { ask, resolve: parts.resolve } });
    this.#repair = new HostRepair({ ...parts, ask });
  }

  /** The reason why the host is not ready, or undefined if it is. */
  get problem(): string | undefined {
    const repairing = this.#awaitsRepair ? "repairing the placement" : undefined;
    return this.#membershipProblem ?? this.#nodeProblem ?? repairing;
  }

  /** The reason why the host cannot serve clients, or undefined if it can. Another host may be down meanwhile. */
  get servingProblem(): string | undefined {
    const isMember = this.parts.state.current.phase === "member";
    if (isMember && this.#checks.some(({ isServing }) => isServing)) return undefined;
    return this.problem ?? STARTING;
  }

  /** Updates `problem` from a check of the nodes that starts after this call. */
  checkNodes(): Promise<void> {
    return this.#check.run();
  }

  start(): void {
    void this.#repeat(() => this.#watchNodes());
    void this.#repeat(
      () => this.#step().catch((error: unknown) => void (this.#membershipProblem = pathAndReasonOf(error))),
      () => Math.ceil(this.#clusterSize / NODES_PER_INTERVAL) || 1,
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#repair.abort();
  }

  /** The node may return before the next check, and before the cluster has flagged it as failed. */
  onNodeRestart(): void {
    this.#nodeProblem = STARTING;
    this.#schedule.isDue = true;
  }

  async #repeat(task: () => Promise<void>, idleFactor = (): number => 1): Promise<void> {
    for (let intervalMs = BUSY_INTERVAL_MS; !this.#isStopped; await pause(intervalMs)) {
      const before = this.problem;
      await task();
      this.parts.onChange();
      if (this.problem === undefined) intervalMs = IDLE_INTERVAL_MS * idleFactor();
      else
        intervalMs =
          this.problem === before ? Math.min(1.1 * intervalMs, IDLE_INTERVAL_MS) : BUSY_INTERVAL_MS;
    }
  }

  async #runCheck(): Promise<void> {
    const { settings, pool, targetOf } = this.parts;
    const nodes = addressesOf(settings).filter(({ port }) => !this.#membership.removedPorts.has(port));
    this.#checks = await Promise.all(nodes.map((node) => checkNode(pool.ask, node, targetOf(node))));
    this.#nodeProblem = this.#checks.find(({ problem }) => problem !== undefined)?.problem;
  }

  /** A master whose disk fails refuses writes. A planned failover replaces it sooner than the node timeout does. */
  async #watchNodes(): Promise<void> {
    const { settings, pool, log, onChange } = this.parts;
    await this.checkNodes();
    const failing = this.#checks.filter(({ hasDiskError }) => hasDiskError).map(({ address }) => address);
    if (failing.length === 0 || this.#isStopped) return;
    onChange();
    this.#schedule.isDue = true; // the masters return when the disk works again
    this.#awaitsRepair = true;
    this.#firstAttemptAtMs = undefined;
    await failOverUnhealthy(pool, settings, failing, log);
  }

  async #step(): Promise<void> {
    await this.parts.state.publish();
    const checks = this.#checks;
    const status = await this.#membership.step();
    if (status.kind === "waiting") {
      this.#membershipProblem = status.reason;
      return;
    }
    const entry = status.nodes[0]!;
    this.#clusterSize = entry.view.nodes.length;
    this.#schedule.observe(entry.view, checks, monotonicMs());
    if (status.kind === "joining") return await this.#finishJoining(status.nodes);
    this.#membershipProblem = undefined;
    if (!this.#schedule.isDue || this.#nodeProblem !== undefined) return;
    const firstAttemptAtMs = (this.#firstAttemptAtMs ??= monotonicMs());
    const isCalm = this.#schedule.findObstacle(entry.view, monotonicMs(), false) === undefined;
    const isOver = isCalm ? (await this.#tryRepair(entry, false)) !== "busy" : this.#schedule.hasFailedNodes;
    if (isOver || monotonicMs() - firstAttemptAtMs > MAX_REPAIR_WAIT_MS) this.#awaitsRepair = false;
  }

  async #finishJoining(nodes: readonly NodeReport[]): Promise<void> {
    const { record } = this.parts;
    const entry = nodes[0]!;
    const obstacle = this.#schedule.findObstacle(entry.view, monotonicMs(), true) ?? this.#nodeProblem;
    this.#membershipProblem = obstacle ?? this.#repairError ?? "taking over replicas and slots";
    if (obstacle !== undefined) return;
    this.parts.onChange();
    if ((await this.#tryRepair(entry, true)) !== "done") return;
    const joinedIds = [...new Set([...record.current.joinedIds, ...nodes.map(idOf)])];
    record.update({ joinedIds, newMasterIds: undefined });
    this.#awaitsRepair = false;
  }

  async #tryRepair(entry: NodeReport, isJoining: boolean): Promise<"done" | "busy" | "failed"> {
    if (this.#isStopped || !this.#schedule.mayRetry(monotonicMs())) return "failed";
    try {
      if (!(await this.#repair.run(entry, isJoining))) return "busy";
      this.#schedule.onSuccess();
      this.#repairError = undefined;
      await this.checkNodes(); // the repair may have changed the roles of this host's nodes
      return "done";
    } catch (error) {
      this.#schedule.onFailure(monotonicMs());
      this.#repairError = `the placement is not repaired: ${pathAndReasonOf(error).split("\n")[0]}`; // further lines advise a CLI user
      if (!this.#isStopped) this.parts.log.warn(`Will retry, because ${this.#repairError}`);
      return "failed";
    }
  }
}
