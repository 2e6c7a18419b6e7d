// Generates the loads that redis-benchmark cannot: a fixed request rate, transactions, subscribers, and
// connections that stay open between runs. A run blocks the thread and allocates nothing per request.
import type { Scope } from "../../test/support/cleanup.ts";
import { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";
import { encodeRequest, printable } from "../../test/support/resp.ts";
import { type Driver, RANDOM, type Timing, timingOf, type Traffic } from "./driver.ts";
import { Sockets, STALL_MS } from "./sockets.ts";

const ZERO = 48;
const SPACE = 32;

export interface Exchange {
  /** The commands of one request. They share one random number, so they can address the same key. */
  readonly commands: readonly (readonly string[])[];
  /** The exact replies to the commands. Any other reply fails the run. */
  readonly reply: string;
  /** If true, spaces replace the leading zeros of the random number. */
  readonly padsWithSpaces?: boolean;
  /** Requests per second, sent without waiting for replies. Default: each client waits for its replies. */
  readonly rate?: number;
  /** Additional connections. Each must receive `message` once per request. */
  readonly subscribers?: { readonly count: number; readonly channel: string; readonly message: string };
}

export function generator(exchange: Exchange): Driver {
  return (scope, traffic) => {
    const instance = new LoadGenerator(scope, traffic, exchange);
    return (requests) => instance.run(requests);
  };
}

/** A batch is one pipeline of requests. Client `c` sends the batches `c`, `c + clients`, and so on. */
class LoadGenerator {
  readonly #sockets: Sockets;
  readonly #batch: Buffer;
  readonly #replies: Buffer;
  /** The offsets of the random numbers in the first request of a batch. */
  readonly #randomOffsets: readonly number[];
  /** The bytes that all connections together receive for one batch. */
  readonly #batchInputBytes: number;
  /** Reply bytes per client in the current run. */
  readonly #receivedBytes: Uint32Array;
  readonly #latencies = new LatencyHistogram();
  readonly #sendLags = new LatencyHistogram();
  /** The time from which each batch's latency counts. */
  #dueAtMs = new Float64Array(0);
  #missingBytes = 0;

  constructor(
    scope: Scope,
    private readonly traffic: Traffic,
    private readonly exchange: Exchange,
  ) {
    const { port, clients, pipeline } = traffic;
    const { count = 0, channel = "", message = "" } = exchange.subscribers ?? {};
    const request = Buffer.concat(exchange.commands.map(encodeRequest)).toString();
    this.#batch = Buffer.from(request.repeat(pipeline));
    this.#replies = Buffer.from(exchange.reply.repeat(pipeline));
    this.#randomOffsets = [...request.matchAll(new RegExp(RANDOM, "g"))].map(({ index }) => index);
    this.#batchInputBytes =
      this.#replies.length + pipeline * count * encodeRequest(["message", channel, message]).length;
    this.#receivedBytes = new Uint32Array(clients);
    this.#sockets = new Sockets(scope, port, clients + count);
    for (let i = clients; i < clients + count; i++)
      this.#sockets.write(i, encodeRequest(["SUBSCRIBE", channel]));
    this.#missingBytes = count * (encodeRequest(["subscribe", channel]).length + ":1\r\n".length);
    this.#drain();
  }

  run(requests: number): Timing {
    const { clients, pipeline } = this.traffic;
    const { rate } = this.exchange;
    const batches = requests / pipeline;
    this.#dueAtMs = new Float64Array(batches);
    this.#missingBytes = batches * this.#batchInputBytes;
    this.#receivedBytes.fill(0);
    this.#latencies.clear();
    this.#sendLags.clear();
    Bun.gc(true); // no collection of earlier garbage may start during the run
    const startedAtMs = performance.now();
    if (rate === undefined) {
      for (let batch = 0; batch < Math.min(clients, batches); batch++) this.#send(batch, performance.now());
    } else {
      for (let batch = 0; batch < batches; batch++)
        this.#sendAt(batch, startedAtMs + (batch * pipeline * 1000) / rate);
    }
    this.#drain();
    const timing = timingOf(this.#latencies, requests, startedAtMs);
    return rate === undefined ? timing : { ...timing, sendLagMs: this.#sendLags.percentileMs(0.999) };
  }

  /** Latency counts from the scheduled time even if the write is late, which avoids coordinated omission. */
  #sendAt(batch: number, dueAtMs: number): void {
    do this.#receive(Math.max(0, dueAtMs - performance.now()));
    while (performance.now() < dueAtMs);
    this.#sendLags.add(performance.now() - dueAtMs);
    this.#send(batch, dueAtMs);
  }

  #send(batch: number, dueAtMs: number): void {
    const { clients, pipeline, range } = this.traffic;
    const bytes = this.#batch;
    const offsets = this.#randomOffsets;
    const padding = this.exchange.padsWithSpaces === true ? SPACE : ZERO;
    for (let start = 0; start < bytes.length; start += bytes.length / pipeline) {
      let rest = Math.floor(Math.random() * range);
      for (let digit = RANDOM.length - 1; digit >= 0; digit--, rest = Math.floor(rest / 10)) {
        const byte = rest > 0 || digit === RANDOM.length - 1 ? ZERO + (rest % 10) : padding;
        for (let i = 0; i < offsets.length; i++) bytes[start + offsets[i]! + digit] = byte;
      }
    }
    this.#dueAtMs[batch] = dueAtMs;
    this.#sockets.write(batch % clients, bytes);
  }

  #drain(): void {
    let inputAtMs = performance.now();
    while (this.#missingBytes > 0) {
      if (this.#receive(STALL_MS)) inputAtMs = performance.now();
      else if (performance.now() - inputAtMs >= STALL_MS) throw new Error("the server stopped replying");
    }
  }

  /** Handles the available input. Returns false if none arrived in time. */
  #receive(timeoutMs: number): boolean {
    const sockets = this.#sockets;
    if (!sockets.poll(timeoutMs)) return false;
    for (let i = 0; i < sockets.count; i++) {
      if (!sockets.isReadable(i)) continue;
      const length = sockets.read(i);
      this.#missingBytes -= length;
      if (i < this.traffic.clients) this.#handleReplies(i, length);
    }
    return true;
  }

  #handleReplies(client: number, length: number): void {
    const { input } = this.#sockets;
    const { clients } = this.traffic;
    const expected = this.#replies;
    const nowMs = performance.now();
    const before = this.#receivedBytes[client]!;
    this.#receivedBytes[client] = before + length;
    let batch = client + Math.floor(before / expected.length) * clients;
    for (let i = 0, at = before % expected.length; i < length; i++) {
      if (input[i] !== expected[at++])
        throw new Error(`unexpected reply: ${printable(input.subarray(0, length))}`);
      if (at < expected.length) continue;
      at = 0;
      this.#latencies.add(nowMs - this.#dueAtMs[batch]!);
      batch += clients;
      if (this.exchange.rate === undefined && batch < this.#dueAtMs.length) this.#send(batch, nowMs);
    }
  }
}
