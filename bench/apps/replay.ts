// Replays a recording on many connections, either as fast as the server replies or at a fixed rate.
import { ReplyScanner } from "../../src/resp/reply-scanner.ts";
import type { Scope } from "../../test/support/cleanup.ts";
import { LatencyHistogram } from "../../test/support/load/latency-histogram.ts";
import { printable } from "../../test/support/resp.ts";
import { type Timing, timingOf } from "../peers/driver.ts";
import { Sockets, STALL_MS } from "../peers/sockets.ts";
import { type Recording, TAG } from "./recording.ts";

const CONNECTIONS = 50;
const MINUS = 45;
const COLON = 58;

/** The requests of one connection. Request `i` is at [offsets[i], offsets[i + 1]). */
export interface Track {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  /** The index of the request that follows the last one. */
  readonly loopStart: number;
}

/** Returns one track per connection. Tracks of different groups use different keys. */
export function tracksOf({ opening, loop }: Recording, group: number): Track[] {
  const requests = [...opening, ...loop];
  const offsets = new Uint32Array(requests.length + 1);
  for (const [i, { length }] of requests.entries()) offsets[i + 1] = offsets[i]! + length;
  const text = Buffer.concat(requests).toString("latin1");
  return Array.from({ length: CONNECTIONS }, (_, i) => {
    const tag = TAG.replace("000", String(group * CONNECTIONS + i).padStart(3, "0"));
    return { bytes: Buffer.from(text.replaceAll(TAG, tag), "latin1"), offsets, loopStart: opening.length };
  });
}

class Player {
  readonly scanner = new ReplyScanner();
  isBetweenReplies = true;
  next = 0;
  /** For each unanswered request, the time from which its latency counts. */
  readonly dueAtMs: number[] = [];

  constructor(readonly track: Track) {}
}

export class Replay {
  readonly #sockets: Sockets;
  readonly #players: readonly Player[];
  readonly #latencies = new LatencyHistogram();
  #inputAtMs = 0;

  constructor(scope: Scope, port: number, tracks: readonly Track[]) {
    this.#sockets = new Sockets(scope, port, tracks.length);
    this.#players = tracks.map((track) => new Player(track));
  }

  /** Each connection sends a pipeline whenever it has all replies. */
  saturate(requests: number, pipeline: number): Timing {
    const startedAtMs = this.#begin();
    for (let unsent = requests; unsent > 0; this.#receive(STALL_MS))
      for (let i = 0; i < this.#players.length && unsent > 0; i++)
        if (this.#players[i]!.dueAtMs.length === 0)
          unsent -= this.#send(i, Math.min(pipeline, unsent), performance.now());
    return this.#finish(requests, startedAtMs);
  }

  /** An open loop: each request goes to a random connection, and its latency counts from its scheduled time. */
  pace(requests: number, perSecond: number): Timing {
    const startedAtMs = this.#begin();
    for (let i = 0; i < requests; i++) {
      const dueAtMs = startedAtMs + (i * 1000) / perSecond;
      do this.#receive(Math.max(0, dueAtMs - performance.now()));
      while (performance.now() < dueAtMs);
      this.#send(Math.floor(Math.random() * this.#players.length), 1, dueAtMs);
    }
    return this.#finish(requests, startedAtMs);
  }

  #begin(): number {
    this.#latencies.clear();
    return (this.#inputAtMs = performance.now());
  }

  #finish(requests: number, startedAtMs: number): Timing {
    while (this.#latencies.count < requests) this.#receive(STALL_MS);
    return timingOf(this.#latencies, requests, startedAtMs);
  }

  /** Returns the number of requests sent, which is below `count` at the end of the track. */
  #send(index: number, count: number, dueAtMs: number): number {
    const player = this.#players[index]!;
    const { bytes, offsets, loopStart } = player.track;
    const from = player.next;
    const to = Math.min(from + count, offsets.length - 1);
    for (let i = from; i < to; i++) player.dueAtMs.push(dueAtMs);
    this.#sockets.write(index, bytes.subarray(offsets[from], offsets[to]));
    player.next = to === offsets.length - 1 ? loopStart : to;
    return to - from;
  }

  #receive(timeoutMs: number): void {
    const sockets = this.#sockets;
    if (!sockets.poll(timeoutMs)) {
      if (performance.now() - this.#inputAtMs >= STALL_MS) throw new Error("the server stopped replying");
      return;
    }
    for (let i = 0; i < sockets.count; i++)
      if (sockets.isReadable(i))
        this.#handleReplies(this.#players[i]!, sockets.input.subarray(0, sockets.read(i)));
  }

  #handleReplies(player: Player, input: Buffer): void {
    this.#inputAtMs = performance.now();
    for (let at = 0; at >= 0 && at < input.length;) {
      // BullMQ's scripts report a failure as a negative integer. A handshake tries commands that a server may lack.
      const isFailure = player.isBetweenReplies && input[input[at] === COLON ? at + 1 : at] === MINUS;
      if (isFailure && !/^-ERR unknown subcommand/i.test(input.toString("latin1", at)))
        throw new Error(`unexpected reply: ${printable(input.subarray(at))}`);
      at = player.scanner.next(input, at);
      player.isBetweenReplies = at >= 0;
      if (at >= 0) this.#latencies.add(this.#inputAtMs - player.dueAtMs.shift()!);
    }
  }
}
