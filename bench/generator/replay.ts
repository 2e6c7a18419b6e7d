// The load generator. It sends the requests of tracks on many connections, either as fast as the server replies or
// at a fixed rate, and checks every reply. A run blocks the thread and allocates nothing per request.
import type { Scope } from "../../test/support/cleanup.ts";
import { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";
import { encodeRequest } from "../../test/support/resp.ts";
import { type Expectations, ReplyCounter } from "./reply-counter.ts";
import { Sockets, STALL_MS } from "./sockets.ts";
import { type Timing, timingOf } from "./timing.ts";
import type { Track } from "./tracks.ts";

export interface ReplayOptions extends Expectations {
  /** The arguments of an AUTH command that each connection sends first. */
  readonly login?: readonly string[];
  /** Additional connections. A run lasts until each has received `message` once per request. */
  readonly subscribers?: { readonly count: number; readonly channel: string; readonly message: string };
}

class Player {
  /** For each unanswered pipeline, the time from which its latency counts. */
  readonly dueAtMs: number[] = [];
  /** All unanswered pipelines of a connection have the same length. */
  repliesPerPipeline = 0;
  /** The replies that the oldest unanswered pipeline has received. */
  replies = 0;

  constructor(
    readonly track: Track,
    readonly counter: ReplyCounter,
  ) {}
}

export class Replay {
  readonly #sockets: Sockets;
  readonly #players: readonly Player[];
  readonly #latencies = new LatencyHistogram();
  readonly #sendLags = new LatencyHistogram();
  /** The bytes that all subscribers together receive for one request. */
  readonly #messageBytes: number;
  #missingMessageBytes = 0;
  #unansweredPipelines = 0;
  #sentRequests = 0;
  /** The requests that `saturate` has yet to send, in pipelines of `#pipeline`. */
  #unsentRequests = 0;
  #pipeline = 1;
  #inputAtMs = 0;

  /** Opens one connection for each of `tracks`. The connections stay open until the scope closes. */
  constructor(scope: Scope, port: number, tracks: readonly Track[], options: ReplayOptions = {}) {
    const { count = 0, channel = "", message = "" } = options.subscribers ?? {};
    this.#sockets = new Sockets(scope, port, tracks.length + count);
    this.#players = tracks.map((track) => new Player(track, new ReplyCounter(options)));
    this.#messageBytes = count * encodeRequest(["message", channel, message]).length;
    for (let i = 0; i < tracks.length + count; i++) {
      if (options.login !== undefined) this.#call(i, ["AUTH", ...options.login]);
      if (i >= tracks.length) this.#call(i, ["SUBSCRIBE", channel]);
    }
  }

  /** Each connection sends a pipeline whenever it has all replies. A pipeline's latency ends at its last reply. */
  saturate(requests: number, pipeline: number): Timing {
    const startedAtMs = this.#begin();
    this.#unsentRequests = requests;
    this.#pipeline = pipeline;
    for (let i = 0; i < this.#players.length; i++) this.#sendUnsent(i);
    return this.#finish(startedAtMs);
  }

  /**
   * An open loop: each request goes to a random connection. Its latency counts from its scheduled time even if the
   * write is late, which avoids coordinated omission.
   */
  pace(requests: number, perSecond: number): Timing {
    const startedAtMs = this.#begin();
    for (let i = 0; i < requests; i++) {
      const dueAtMs = startedAtMs + (i * 1000) / perSecond;
      do this.#receive(Math.max(0, dueAtMs - performance.now()));
      while (performance.now() < dueAtMs);
      this.#sendLags.add(performance.now() - dueAtMs);
      this.#send(Math.floor(Math.random() * this.#players.length), 1, dueAtMs);
    }
    return { ...this.#finish(startedAtMs), sendLagMs: this.#sendLags.percentileMs(0.999) };
  }

  #call(connection: number, request: readonly string[]): void {
    const counter = new ReplyCounter();
    this.#sockets.write(connection, encodeRequest(request));
    while (counter.count(this.#sockets.input, this.#sockets.read(connection)) === 0);
  }

  #begin(): number {
    this.#latencies.clear();
    this.#sendLags.clear();
    this.#sentRequests = this.#unsentRequests = 0;
    return (this.#inputAtMs = performance.now());
  }

  #finish(startedAtMs: number): Timing {
    while (this.#unansweredPipelines > 0 || this.#missingMessageBytes > 0) this.#receive(STALL_MS);
    return timingOf(this.#latencies, this.#sentRequests, startedAtMs);
  }

  #sendUnsent(connection: number): void {
    const count = Math.min(this.#pipeline, this.#unsentRequests);
    if (count > 0) this.#unsentRequests -= this.#send(connection, count, performance.now());
  }

  #send(connection: number, count: number, dueAtMs: number): number {
    const player = this.#players[connection]!;
    const sent = player.track.send(this.#sockets, connection, count);
    if (sent === 0) return 0;
    player.dueAtMs.push(dueAtMs);
    player.repliesPerPipeline = sent * player.track.commandsPerRequest;
    this.#unansweredPipelines++;
    this.#sentRequests += sent;
    this.#missingMessageBytes += sent * this.#messageBytes;
    return sent;
  }

  #receive(timeoutMs: number): void {
    const readable = this.#sockets.wait(timeoutMs);
    if (readable <= 0 && performance.now() - this.#inputAtMs >= STALL_MS)
      throw new Error("the server stopped replying");
    for (let n = 0; n < readable; n++) {
      const connection = this.#sockets.readableAt(n);
      const length = this.#sockets.read(connection);
      this.#inputAtMs = performance.now();
      if (connection < this.#players.length) this.#handleReplies(connection, length);
      else this.#missingMessageBytes -= length;
    }
  }

  #handleReplies(connection: number, length: number): void {
    const player = this.#players[connection]!;
    player.replies += player.counter.count(this.#sockets.input, length);
    while (player.dueAtMs.length > 0 && player.replies >= player.repliesPerPipeline) {
      player.replies -= player.repliesPerPipeline;
      this.#unansweredPipelines--;
      this.#latencies.add(this.#inputAtMs - player.dueAtMs.shift()!);
    }
    if (player.dueAtMs.length > 0) return;
    if (player.replies > 0) throw new Error("the server sent more replies than there were requests");
    this.#sendUnsent(connection);
  }
}
