// Keeps a recent report about a monitored cluster or server, for the dashboard. All pages share one survey, and a
// survey starts only when a page asks for the report.
import { diagnose } from "../../admin/doctor/diagnosis.ts";
import type { FindingId, Report } from "../../admin/doctor/model.ts";
import { TIMEOUT_MS } from "../../admin/doctor/node-reader.ts";
import { ClusterSurveyor, surveyServer } from "../../admin/doctor/survey.ts";
import { ignoreStandalone, LiveCluster } from "../../admin/live-cluster.ts";
import { ignoreErrorReply, OperatorError } from "../../client/errors.ts";
import { processMs } from "../../io/clock.ts";
import type { ConnectableNode, Monitor } from "./monitor.ts";
import { isHealthy, servesKeys } from "./snapshot.ts";

/** The interval between surveys while the monitor sees no change. */
const STEADY_INTERVAL_MS = 30_000;
/** The interval after a change of roles or health, or after a failed survey. */
const CHANGED_INTERVAL_MS = 3000;

interface Entry {
  readonly report: Promise<Report>;
  readonly finishedAtMs: number;
  /** The state of the nodes when the survey started. Undefined if the report is likely to change. */
  readonly signature: string | undefined;
}

/** These findings often describe a change in progress, whose end the monitor does not see. */
const TRANSIENT = new Set<FindingId>(["cluster-down", "node-suspected", "views-differ"]);

export class ReportCache {
  readonly #surveyor = new ClusterSurveyor();
  #latest: Entry | undefined;
  #running: Promise<Report> | undefined;
  #cluster: LiveCluster | undefined;
  #isStopped = false;

  constructor(private readonly monitor: Pick<Monitor, "kind" | "nodes">) {}

  /**
   * Returns the latest report, and starts a survey if one is due. Waits for the survey only if there is no
   * recent report. Rejects with an OperatorError if the latest survey failed.
   */
  async read(): Promise<Report> {
    const nodes = await this.monitor.nodes();
    const latest = this.#latest;
    const ageMs = processMs() - (latest?.finishedAtMs ?? -Infinity);
    const intervalMs = latest?.signature === signatureOf(nodes) ? STEADY_INTERVAL_MS : CHANGED_INTERVAL_MS;
    if (ageMs >= intervalMs) this.#running ??= this.#refresh(nodes);
    return await (ageMs < 2 * STEADY_INTERVAL_MS ? latest!.report : this.#running!);
  }

  /** Closes the connections of a running survey. */
  stop(): void {
    this.#isStopped = true;
    this.#cluster?.close();
  }

  #refresh(nodes: readonly ConnectableNode[]): Promise<Report> {
    const report = this.#survey(nodes);
    const finish = (isSettled: boolean): void => {
      const signature = isSettled ? signatureOf(nodes) : undefined;
      this.#latest = { report, finishedAtMs: processMs(), signature };
      this.#running = undefined;
    };
    report.then(
      ({ findings }) => finish(!findings.some(({ id }) => TRANSIENT.has(id))),
      () => finish(false),
    );
    return report;
  }

  async #survey(nodes: readonly ConnectableNode[]): Promise<Report> {
    const isStandalone = this.monitor.kind === "standalone";
    const master = isStandalone ? nodes.find(servesKeys) : undefined;
    const entry = master ?? nodes.find(isHealthy) ?? nodes[0]; // a slow node may still answer
    if (entry === undefined) throw new OperatorError("no node has answered yet");
    const connecting = LiveCluster.connect(entry.target, TIMEOUT_MS).catch(ignoreStandalone(entry.target));
    // A solo node that is loading, or that denies CLUSTER NODES, can still be surveyed as a single server.
    const cluster = (this.#cluster = await connecting.catch((error: unknown) =>
      isStandalone ? ignoreErrorReply(error) : Promise.reject(error),
    ));
    if (cluster === undefined) return diagnose(await surveyServer(entry.target));
    try {
      if (this.#isStopped) throw new OperatorError("the dashboard has stopped");
      return diagnose(await this.#surveyor.survey(cluster));
    } finally {
      cluster.close();
      this.#cluster = undefined;
    }
  }
}

const signatureOf = (nodes: readonly ConnectableNode[]): string =>
  nodes
    .map(({ id, masterId, health, slots, reading }) =>
      [id, masterId, health, slots.length > 0, reading.kind === "reachable" && (reading.link ?? true)].join(),
    )
    .join();
