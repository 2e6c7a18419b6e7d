// An open-loop latency probe that runs as a child process. It sends PING to each server every millisecond
// without waiting for replies, so a 50 ms stall produces 50 slow samples.
//
// Usage: bun paced-prober.ts PORT PID [PORT PID]...
//
// The probe first prints `ready`. Each time it receives a line on standard input, it prints three figures per
// server, which cover the period since the previous line:
// - the p99.9 latency
// - the maximum latency
// - the most CPU time that the server's event loop used while one PING was outstanding
//
// Any latency beyond that CPU time is time that the server or the probe spent waiting for a CPU. One process
// probes all servers, to keep the CPU usage of probing low.
import { readFileSync } from "node:fs";
import { connect } from "node:net";

const PONG_BYTES = "+PONG\r\n".length;

interface Ping {
  readonly sentMs: number;
  readonly workedMs: number;
}

class Probe {
  readonly #inFlight: Ping[] = [];
  #waits: { readonly ms: number; readonly workMs: number }[] = [];
  readonly #socket;

  constructor(
    port: number,
    private readonly pid: number,
  ) {
    this.#socket = connect({ port, host: "127.0.0.1", noDelay: true });
    this.#socket.on("data", (chunk) => this.#onReplies(chunk.length / PONG_BYTES));
  }

  sendPing(): void {
    this.#inFlight.push({ sentMs: performance.now(), workedMs: this.#workedMs() });
    this.#socket.write("PING\r\n");
  }

  #onReplies(count: number): void {
    const [nowMs, nowWorkedMs] = [performance.now(), this.#workedMs()];
    for (const ping of this.#inFlight.splice(0, count))
      this.#waits.push({ ms: nowMs - ping.sentMs, workMs: nowWorkedMs - ping.workedMs });
  }

  /** Returns the CPU time of the server's event-loop thread in milliseconds. */
  #workedMs(): number {
    return Number(readFileSync(`/proc/${this.pid}/task/${this.pid}/schedstat`, "latin1").split(" ")[0]) / 1e6;
  }

  /** Returns the latency statistics since the previous call. */
  waits(): { p999Ms: number | undefined; worstMs: number | undefined; workMs: number } {
    const sorted = Float64Array.from(this.#waits, ({ ms }) => ms).toSorted();
    const p999Ms = sorted[Math.floor(sorted.length * 0.999)];
    const workMs = this.#waits.reduce((most, wait) => Math.max(most, wait.workMs), 0);
    this.#waits = [];
    return { p999Ms, worstMs: sorted.at(-1), workMs };
  }
}

const words = process.argv.slice(2).map(Number);
const probes = words.flatMap((port, i) => (i % 2 === 0 ? [new Probe(port, words[i + 1]!)] : []));
setInterval(() => {
  for (const probe of probes) probe.sendPing();
}, 1);
process.stdout.write("ready\n");
process.stdin.on("data", () =>
  process.stdout.write(`${JSON.stringify(probes.map((probe) => probe.waits()))}\n`),
);
process.stdin.on("end", () => process.exit(0));
