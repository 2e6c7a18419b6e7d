// A second node in the process, on which the warm-up runs its requests. It shares only compiled code with the real
// node. It is never started, so it has no port, file, cron or peer.
import { joinBytes } from "../../base/copies.ts";
import type { Config } from "../../config/config.ts";
import { configure } from "../../config/start.ts";
import { type Connection, unconnected } from "../../io/sockets.ts";
import { Node } from "../../server/node.ts";
import { flagsOf } from "../cluster/node-flags.ts";
import { encodeSample, type Sample, VARIANTS } from "./requests.ts";

const BACKLOG_BYTES = 65_536;
const PIPELINES = [2, 1, 16];

export class ScratchNode {
  readonly node: Node;
  readonly #samples: Sample[] = [];
  #rounds = 0;

  /** Throws if the runtime cannot create another engine. */
  constructor(real: Config) {
    const flags = flagsOf({
      dir: real.path("dir"),
      save: "",
      loglevel: "nothing",
      "cluster-enabled": "no",
      maxclients: "1", // the default could raise the process's limit on open files
    });
    this.node = new Node(configure(flags), false);
    this.node.backlog.window = BACKLOG_BYTES; // so that writes are logged
  }

  /** Opens new connections, and sends the next sample `passes` times. Yields after each read. */
  *runRound(passes: number): Generator<void> {
    const variant = this.#rounds++ % VARIANTS;
    const sample = (this.#samples[variant] ??= encodeSample(variant));
    const [client, subscriber, worker] = [this.#connect(), this.#connect(), this.#connect()];
    yield* send(client, sample.handshake, 1);
    yield* send(subscriber, sample.subscriber, 1);
    for (let pass = 0; pass < passes; pass++) {
      yield* send(worker, sample.worker, 1);
      yield* send(client, sample.traffic, PIPELINES[pass % PIPELINES.length]!);
    }
    for (const connection of [client, subscriber, worker]) connection.close();
  }

  #connect(): Connection {
    const connection = unconnected();
    connection.handler = this.node.clients.adoptSuperuser(connection);
    return connection;
  }
}

function* send(connection: Connection, requests: readonly Uint8Array[], pipeline: number): Generator<void> {
  for (let i = 0; i < requests.length; i += pipeline)
    yield connection.onData(joinBytes(requests.slice(i, i + pipeline)));
}
