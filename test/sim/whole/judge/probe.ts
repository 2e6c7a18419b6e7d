// A client that keeps sending numbered writes to every node that claims one slot, and records the acknowledged ones.
// It also reaches a replaced master that does not know it yet, and a stalled node, in whose socket a write waits.
import { tagsFor } from "../../../support/load/slots.ts";
import type { Process } from "../../io/scheduler.ts";
import type { Cluster } from "../cluster.ts";
import type { Connection } from "../connection.ts";
import type { Server } from "../server.ts";
import { claims } from "./observations.ts";

/** The maximum number of writes per connection that wait for a reply. */
const MAX_PENDING = 3;

/** One write. It creates a key of its own, so a node has the write if and only if it has the key. */
export interface Write {
  /** Writes are numbered from 1, in the order in which they are sent. */
  readonly number: number;
  readonly key: Buffer;
  readonly server: Server;
  /** The server's process when the write was sent. */
  readonly process: Process;
  ackedAtMs: number | undefined;
}

interface Link {
  readonly connection: Connection;
  pending: number;
}

const tags = new Map<number, string>();

export class Probe {
  /** All writes that were sent, whatever their outcome. */
  readonly writes: Write[] = [];
  /** The acknowledged write with the greatest number. */
  newestAcked: Write | undefined;
  /** The last reply that was not an acknowledgement, for failure messages. */
  lastRefusal = "none";
  onAck: (write: Write) => void = () => {};
  readonly #links = new Map<Process, Link>();
  readonly #tag: string;

  constructor(
    private readonly cluster: Cluster,
    readonly slot: number,
  ) {
    if (!tags.has(slot)) tags.set(slot, tagsFor([slot], "p")[0]!);
    this.#tag = tags.get(slot)!;
  }

  /** Sends one write to each node that claims the slot. */
  send(): void {
    for (const server of this.cluster.servers) if (claims(server, this.slot)) this.#sendTo(server);
  }

  /** True if the process has claimed the slot at a time when the probe sent writes. */
  hasSentTo(process: Process): boolean {
    return this.#links.has(process);
  }

  #sendTo(server: Server): void {
    const process = server.process!;
    const old = this.#links.get(process);
    const link = old?.connection.isClosed === false ? old : { connection: server.connect(), pending: 0 };
    this.#links.set(process, link);
    if (link.pending === MAX_PENDING) return;
    link.pending++;
    const number = this.writes.length + 1;
    // The final character keeps one name from being a prefix of another.
    const name = `{${this.#tag}}${number};`;
    const write: Write = { number, key: Buffer.from(name), server, process, ackedAtMs: undefined };
    this.writes.push(write);
    void link.connection.call("SET", name, 1).then((reply) => {
      link.pending--;
      if (reply === "OK") this.#acknowledge(write);
      else this.lastRefusal = `${server.name} replied ${reply}`;
    });
  }

  #acknowledge(write: Write): void {
    write.ackedAtMs = this.cluster.sim.nowMs;
    if (write.number > (this.newestAcked?.number ?? 0)) this.newestAcked = write;
    this.onAck(write);
  }
}
