// The server's statistics: calls and times per command, errors by code, traffic, and sampled rates. This
// module reads no clock, and counting a call allocates nothing.
import { Histogram } from "./histogram.ts";

const SAMPLES = 16;

const zeroTotals = () => ({
  connections: 0,
  commands: 0,
  rejectedConnections: 0,
  /** Closed because of `maxmemory-clients`. */
  evictedClients: 0,
  evictedScripts: 0,
  /** Closed because of `client-query-buffer-limit` and `client-output-buffer-limit`. */
  inputLimitDisconnections: 0,
  outputLimitDisconnections: 0,
  /** Runs of the request loop, and their total duration. */
  batches: 0,
  batchUs: 0,
  /** Batches with at least one complete request, and their requests. */
  pipelines: 0,
  pipelinedRequests: 0,
  inputBytes: 0,
  outputBytes: 0,
  replicationInputBytes: 0,
  replicationOutputBytes: 0,
  /** Numbers of socket reads and writes for clients. */
  reads: 0,
  writes: 0,
  activelyExpiredKeys: 0,
  activelyExpiredFields: 0,
  expireTimeCapCount: 0,
  expireCycleMs: 0,
  /** Not a sum: the estimated fraction, from 0 to 1, of the keys with a TTL that have already expired. */
  expiredFraction: 0,
  fullSyncs: 0,
  partialSyncs: 0,
  partialSyncsRefused: 0,
  errorReplies: 0,
  /** Commands from a master, an AOF or a slot migration that failed. */
  replayErrors: 0,
});

/** Each total is one line of INFO. CONFIG RESETSTAT zeroes them. */
export type Totals = ReturnType<typeof zeroTotals>;

const RATES = [
  "commands",
  "inputBytes",
  "outputBytes",
  "replicationInputBytes",
  "replicationOutputBytes",
] as const;
type Rate = (typeof RATES)[number];

/** Further error codes count only in the total, because a client can invent any number of codes. */
const MAX_ERROR_CODES = 128;
/** Redis looks for the space in the first 32 bytes of the reply, which begins with `-`. */
const MAX_CODE_LENGTH = 30;

export class Stats {
  readonly totals: Totals = zeroTotals();
  /** These arrays are indexed by command id. */
  readonly calls: Float64Array;
  readonly us: Float64Array;
  /** Rejected before running, for example with NOAUTH, MOVED or OOM. */
  readonly rejected: Float64Array;
  /** Ran and replied with an error. */
  readonly failed: Float64Array;
  /** Undefined until the command's first call. */
  readonly latency: (Histogram | undefined)[];
  /** Error replies by code, in order of first occurrence. */
  readonly errors = new Map<string, number>();
  peakMemoryBytes = 0;
  peakMemoryAtMs = 0;
  /** The value of `latency-tracking`. */
  tracksLatency = true;

  readonly #rates = Object.fromEntries(
    RATES.map((rate) => [rate, { last: 0, perSecond: new Float64Array(SAMPLES) }]),
  ) as Record<Rate, { last: number; perSecond: Float64Array }>;
  #sampledAtMs = 0;
  #nextSample = 0;

  constructor(commandCount: number) {
    this.calls = new Float64Array(commandCount);
    this.us = new Float64Array(commandCount);
    this.rejected = new Float64Array(commandCount);
    this.failed = new Float64Array(commandCount);
    this.latency = Array.from({ length: commandCount }, () => undefined);
  }

  /** Records `count` consecutive calls that took `us` microseconds in total. `us` may be fractional. */
  recordCall(id: number, us: number, count = 1): void {
    this.totals.commands += count;
    this.calls[id]! += count;
    this.us[id]! += us;
    if (this.tracksLatency) (this.latency[id] ??= new Histogram()).record((us * 1000) / count, count);
  }

  recordBatch(requests: number, us: number): void {
    const { totals } = this;
    totals.batches++;
    totals.batchUs += us;
    if (requests > 0) totals.pipelines++;
    totals.pipelinedRequests += requests;
  }

  recordRejection(id: number, text: string): void {
    this.rejected[id]! += 1;
    this.recordErrorReply(text);
  }

  recordFailure(id: number, text: string): void {
    this.failed[id]! += 1;
    this.recordErrorReply(text);
  }

  /** Counts an error reply under its first word, or under ERR if there is no space near its start. */
  recordErrorReply(text: string): void {
    this.totals.errorReplies++;
    const space = text.search(/[ \r\n]/); // the reply has spaces in place of CR and LF
    const code = space < 0 || space > MAX_CODE_LENGTH ? "ERR" : text.slice(0, space);
    const seen = this.errors.get(code);
    if (seen === undefined && this.errors.size >= MAX_ERROR_CODES) return;
    this.errors.set(code, (seen ?? 0) + 1);
  }

  /** Takes a sample for the rates. Called about every 100 ms. */
  sample(nowMs: number): void {
    const elapsedMs = nowMs - this.#sampledAtMs;
    if (this.#sampledAtMs > 0 && elapsedMs <= 0) return;
    for (const rate of RATES) {
      const series = this.#rates[rate];
      const total = this.totals[rate];
      if (this.#sampledAtMs > 0)
        series.perSecond[this.#nextSample] = ((total - series.last) * 1000) / elapsedMs;
      series.last = total;
    }
    if (this.#sampledAtMs > 0) this.#nextSample = (this.#nextSample + 1) % SAMPLES;
    this.#sampledAtMs = nowMs;
  }

  /** Returns the mean per second over the last samples. */
  rate(of: Rate): number {
    return this.#rates[of].perSecond.reduce((sum, value) => sum + value, 0) / SAMPLES;
  }

  observeMemory(usedBytes: number, nowMs: number): void {
    if (usedBytes <= this.peakMemoryBytes) return;
    this.peakMemoryBytes = usedBytes;
    this.peakMemoryAtMs = nowMs;
  }

  /** CONFIG RESETSTAT. */
  reset(usedBytes: number): void {
    Object.assign(this.totals, zeroTotals());
    for (const counts of [this.calls, this.us, this.rejected, this.failed]) counts.fill(0);
    this.latency.fill(undefined);
    this.errors.clear();
    for (const rate of RATES) {
      this.#rates[rate].last = 0;
      this.#rates[rate].perSecond.fill(0);
    }
    this.peakMemoryBytes = usedBytes;
  }
}
