// A client that takes a snapshot as `slotmesh backup` does, one protocol step at a time.
import { nameSink } from "../../../../../src/copy/sinks.ts";
import { RdbKeys } from "../../../../../src/copy/source/rdb-keys.ts";
import { ValueDecoder } from "../../../../../src/copy/source/values.ts";
import { encodeRequest } from "../../../../support/resp.ts";
import type { Socket } from "../../../io/network.ts";
import type { Simulation } from "../../../io/simulation.ts";
import { PORT } from "../../connection.ts";
import type { Server } from "../../server.ts";

const decoder = new ValueDecoder();

export class SnapshotClient {
  #socket: Socket | undefined;
  /** One character per byte. */
  #input = "";

  private constructor(private readonly sim: Simulation) {}

  static async open(sim: Simulation, server: Server): Promise<SnapshotClient> {
    const client = new SnapshotClient(sim);
    const ignore = (): void => {};
    sim.network.connect<undefined>(server.host, PORT, undefined, {
      open: (socket) => void (client.#socket = socket as Socket),
      data: (_socket, chunk) => void (client.#input += Buffer.from(chunk).toString("latin1")),
      drain: ignore,
      end: ignore,
      close: ignore,
      error: ignore,
    });
    await sim.until("the client is connected", () => client.#socket !== undefined, 1000, 1);
    await client.#call("REPLCONF capa eof", /^\+OK\r\n/);
    return client;
  }

  /** Returns the node's line of CLUSTER NODES. Times out if the node refuses the hold. */
  async hold(leaseMs: number): Promise<string> {
    return (await this.#call(`REPLCONF write-hold ${leaseMs}`, /^\$\d+\r\n(.*)\r\n/))[1]!;
  }

  /** Returns the status line. */
  async psync(): Promise<string> {
    return (await this.#call("PSYNC ? -1", /^\n*(.+)\r\n/))[1]!;
  }

  /** Waits for the whole RDB, and returns its keys in sorted order. */
  async keys(): Promise<string[]> {
    const [, , rdb] = await this.#take(/^\$EOF:(\w{40})\r\n(.*)\1$/s);
    const names: string[] = [];
    const sink = nameSink(({ key }) => names.push(Buffer.from(key).toString()));
    const keys = new RdbKeys(decoder, sink, "the snapshot");
    keys.feed(Buffer.from(rdb!, "latin1"));
    keys.finish();
    return names.toSorted();
  }

  close(): void {
    this.#socket!.end();
  }

  #call(line: string, reply: RegExp): Promise<RegExpExecArray> {
    const request = encodeRequest(line.split(" "));
    this.#socket!.write(request, 0, request.length);
    return this.#take(reply);
  }

  async #take(pattern: RegExp): Promise<RegExpExecArray> {
    await this.sim.until(`the input matches ${pattern}`, () => pattern.test(this.#input), 30_000, 1);
    const match = pattern.exec(this.#input)!;
    this.#input = this.#input.slice(match[0].length);
    return match;
  }
}
