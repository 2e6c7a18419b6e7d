// Polls one node over a persistent connection, and keeps the latest result.
import { CommandLink, isErrorReply } from "../../client/command-link.ts";
import { processMs } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { NodeMetrics, Reading } from "./model.ts";
import { type InfoSample, metricsOf, sampleInfo, serverOf } from "./node-metrics.ts";
import type { Deployment, NodeAddress, Report, Source } from "./source.ts";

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
  /** The start of the poll in progress. */
  #askedAtMs: number | undefined;
  #isClosed = false;

  constructor(
    private readonly address: NodeAddress,
    private readonly source: Source<Report>,
    private readonly targetOf: Deployment["targetOf"],
  ) {}

  get result(): ProbeResult {
    const isOverdue = this.#askedAtMs !== undefined && processMs() - this.#askedAtMs > OVERDUE_MS;
    return isOverdue ? NO_ANSWER : this.#result;
  }

  /** The latest connection, which may be closed. */
  get link(): CommandLink | undefined {
    return this.#link;
  }

  /** Updates `result`, and never rejects. Returns at once if the previous poll is still unanswered. */
  async poll(): Promise<void> {
    if (this.#askedAtMs !== undefined) return;
    this.#askedAtMs = processMs();
    this.#result = await this.#queryWithRetry().catch((error: unknown) => ({
      kind: isErrorReply(error, "LOADING ") ? "loading" : "unreachable",
      reason: reasonOf(error),
    }));
    this.#askedAtMs = undefined;
  }

  close(): void {
    this.#isClosed = true;
    this.#link?.close();
  }

  /** A healthy node can close the connection, as Sentinel's CLIENT KILL does in every failover. */
  #queryWithRetry(): Promise<ProbeResult> {
    return this.#query().catch((error: unknown) =>
      this.#result.kind === "reachable" && !this.#isClosed ? this.#query() : Promise.reject(error),
    );
  }

  async #query(): Promise<ProbeResult> {
    const link = this.#link?.isClosed === false ? this.#link : await this.#connect();
    const server = (this.#server ||= await serverOf(link));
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
