// Passes the bus's output through the reply barrier. A message that a transaction or a script publishes may reveal a write,
// so it must not reach another node before the AOF has that write. Later output stays behind it, because a link is ordered.
// Heartbeats must not wait for a suspended script, so a script's messages arrive here only when it ends.
// The bus never waits for replicas: only its own messages can replace a missing one.
import type { Outlet, OutputBuffer } from "../../io/output/gathered-output.ts";
import { writeBatch } from "../../io/output/write-batch.ts";
import type { Connection } from "../../io/sockets.ts";
import type { ReplyBarrier } from "../connections/reply-barrier.ts";

export class BusOutput implements OutputBuffer {
  #generation = -Infinity;

  constructor(private readonly barrier: ReplyBarrier) {}

  attach(connection: Connection): Connection {
    connection.output = this;
    return connection;
  }

  /** Makes all further output wait for the writes so far, and for those of the running batch. */
  awaitWrites(): void {
    this.#generation = this.barrier.generations.revealedBy(this);
  }

  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    outlet.generation = this.#generation;
    return this.#next.take(outlet, bytes, from, to);
  }

  afterAll(then: () => void): void {
    this.#next.afterAll(then);
  }

  get #next(): OutputBuffer {
    const { aof } = this.barrier;
    return aof.passes(this.#generation) ? writeBatch : aof;
  }
}
