// Statistics of the self-checking test workload (cluster-load.ts): request counts, redirections, errors,
// consistency violations and latency. The workload writes an increasing version number to each key and reads
// it back.
import { LatencyHistogram } from "./latency-histogram.ts";

export interface Report {
  readonly seconds: number;
  readonly requests: number;
  readonly reads: number;
  readonly writes: number;
  readonly moved: number;
  readonly asked: number;
  readonly tryAgain: number;
  /**
   * Number of lost connections and error replies that are expected while a node is down. Counted only if the
   * workload's `nodesMayDie` option is set.
   */
  readonly outages: number;
  /** Number of failed requests that are not outages. `errorTexts` has the count for each message. */
  readonly errors: number;
  readonly errorTexts: Readonly<Record<string, number>>;
  /** Number of times that an acknowledged write was found missing. */
  readonly lost: number;
  /** Number of reads that returned a version older than the last acknowledged version. */
  readonly stale: number;
  /**
   * Number of reads that returned a value that was never written: a mix of versions, a duplicate element or a
   * version that was not sent.
   */
  readonly wrong: number;
  /** Descriptions of the first `FINDINGS_KEPT` lost, stale or wrong values. */
  readonly findings: readonly string[];
  readonly longestMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

const FINDINGS_KEPT = 20;
const TEXTS_KEPT = 50;

export class LoadStats {
  readonly latencies = new LatencyHistogram();
  reads = 0;
  writes = 0;
  moved = 0;
  asked = 0;
  tryAgain = 0;
  outages = 0;
  lost = 0;
  stale = 0;
  wrong = 0;
  #errors = 0;
  readonly #texts = new Map<string, number>();
  readonly #findings: string[] = [];
  #sinceMs = performance.now();

  error(text: string): void {
    this.#errors++;
    if (this.#texts.size < TEXTS_KEPT || this.#texts.has(text))
      this.#texts.set(text, (this.#texts.get(text) ?? 0) + 1);
  }

  addFinding(what: "lost" | "stale" | "wrong", words: string): void {
    this[what]++;
    if (this.#findings.length < FINDINGS_KEPT) this.#findings.push(`${what}: ${words}`);
  }

  /** Resets the request counters, latencies and start time. Keeps the errors, outages and findings. */
  resetCounters(): void {
    this.latencies.clear();
    this.reads = 0;
    this.writes = 0;
    this.moved = 0;
    this.asked = 0;
    this.tryAgain = 0;
    this.#sinceMs = performance.now();
  }

  report(): Report {
    const { reads, writes, moved, asked, tryAgain, outages, lost, stale, wrong, latencies } = this;
    return {
      seconds: (performance.now() - this.#sinceMs) / 1000,
      requests: reads + writes,
      reads,
      writes,
      moved,
      asked,
      tryAgain,
      outages,
      errors: this.#errors,
      errorTexts: Object.fromEntries(this.#texts),
      lost,
      stale,
      wrong,
      findings: [...this.#findings],
      longestMs: latencies.longestMs,
      p50Ms: latencies.percentileMs(0.5),
      p99Ms: latencies.percentileMs(0.99),
      p999Ms: latencies.percentileMs(0.999),
    };
  }
}
