// Polls one node over a persistent connection, and keeps the latest result.
import { CommandLink } from "../../client/command-link.ts";
import { isErrorReply, shortReasonOf } from "../../client/errors.ts";
import { readInfo } from "../../client/info.ts";
import { processMs } from "../../io/clock.ts";
import { serverIn } from "../../resp/info-fields.ts";
import type { NodeMetrics, Reading } from "./model.ts";
import { type InfoSample, metricsOf, sampleInfo } from "./node-metrics.ts";
import { finishesWithin } from "./running-time.ts";
import type { MonitorTarget, NodeAddress, Report, Source } from "./source.ts";

/** A node counts as unreachable while its answer is this late. */
const OVERDUE_MS = 750;
/** After this time, the probe abandons the connection and opens a new one. */
const TIMEOUT_MS = 5000;

export type ProbeResult =
  | {
      readonly kind: "reachable";
      readonly report: Report;
      readonly info: InfoSample;
      readonly metrics: NodeMetrics;
    }
  | Exclude<Reading, { kind: "reachable" }>;

export const NO_ANSWER = { kind: "unreachable", reason: "no answer" } as const;

export class Probe {
  #link: CommandLink | undefined;
  #server = "";
  #result: ProbeResult = NO_ANSWER;
  #state: "idle" | "waiting" | "overdue" = "idle";
  #isClosed = false;

  constructor(
    private readonly address: NodeAddress,
    private readonly source: Source<Report>,
    private readonly targetOf: MonitorTarget["targetOf"],
  ) {}

  get result(): ProbeResult {
    return this.#state === "overdue" ? NO_ANSWER : this.#result;
  }

  /** The latest connection, which may be closed. */
  get link(): CommandLink | undefined {
    return this.#link;
  }

  /** Updates `result`, and never rejects. Returns at once if the previous poll is still unanswered. */
  async poll(): Promise<void> {
    if (this.#state !== "idle") return;
    this.#state = "waiting";
    const result = this.#queryWithRetry().catch((error: unknown): ProbeResult => ({
      kind: isErrorReply(error, "LOADING ") ? "loading" : "unreachable",
      reason: shortReasonOf(error),
    }));
    if (!(await finishesWithin(OVERDUE_MS, result))) this.#state = "overdue";
    this.#result = await result;
    this.#state = "idle";
  }

  close(): void {
    this.#isClosed = true;
    this.#link?.close();
  }

  async #queryWithRetry(): Promise<ProbeResult> {
    // A healthy node can close the connection, as Sentinel's CLIENT KILL does in every failover.
    for (let canRetry = this.#result.kind === "reachable"; ; canRetry = false) {
      const startedAtMs = processMs();
      try {
        return await this.#query();
      } catch (error) {
        // Only a stall of this process lets the timeout expire before the answer is overdue.
        const wasStalled = this.#state === "waiting" && processMs() - startedAtMs >= TIMEOUT_MS;
        if (this.#isClosed || !(canRetry || wasStalled)) throw error;
      }
    }
  }

  async #query(): Promise<ProbeResult> {
    const link = this.#link?.isClosed === false ? this.#link : await this.#connect();
    const server = (this.#server ||= serverIn(await readInfo(link, "server")));
    const [report, info] = await Promise.all([
      this.source.query(link, this.address, server),
      sampleInfo(link),
    ]);
    const before = this.#result.kind === "reachable" ? this.#result.info : undefined;
    return { kind: "reachable", report, info, metrics: metricsOf(server, info, before) };
  }

  async #connect(): Promise<CommandLink> {
    const { address } = this;
    if (address.host === "" || address.port === 0) throw new Error("its address is unknown");
    const open = async (host: string): Promise<CommandLink> =>
      await CommandLink.open(this.targetOf({ ...address, host }), TIMEOUT_MS, TIMEOUT_MS);
    this.#server = "";
    const link = await open(address.host).catch((error: unknown) =>
      address.hostname === undefined ? Promise.reject(error) : open(address.hostname),
    );
    if (this.#isClosed) link.close();
    return (this.#link = link);
  }
}
