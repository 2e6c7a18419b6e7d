// A minimal cluster node for tests: only the cluster state machine and the cluster bus, without a keyspace or
// a client port. It can join a cluster of real servers.
import { connect } from "../../../src/io/sockets.ts";
import { createMachine, type ClusterMachine } from "../../../src/cluster/machine.ts";
import { DEFAULT_OPTIONS, type ClusterOptions } from "../../../src/cluster/options.ts";
import type { Answer, ClusterRequest } from "../../../src/cluster/requests/request.ts";
import { ClusterBus } from "../../../src/cluster/bus/bus.ts";
import { BusPort, busSockets } from "../../../src/server/cluster/sockets.ts";
import { checkAnswer } from "../unexpected.ts";

export class BusNode {
  readonly machine: ClusterMachine;
  readonly #bus: ClusterBus;
  readonly #port: BusPort;

  private constructor(options: Partial<ClusterOptions> & Pick<ClusterOptions, "port" | "busPort">) {
    const keyspace = { countKeysInSlot: () => 0, isEmpty: () => true };
    const saved = { nodes: [], currentEpoch: 0, lastVoteEpoch: 0, leaving: new Map() };
    const all = { ...DEFAULT_OPTIONS, ...options };
    this.machine = createMachine(saved, Math.random, all, keyspace, Date.now());
    this.#bus = new ClusterBus(this.machine, busSockets(connect), {
      save: () => undefined,
      execute: () => {},
    });
    this.#port = new BusPort(this.#bus);
  }

  /** Creates a node and opens its bus port. */
  static async start(
    options: Partial<ClusterOptions> & Pick<ClusterOptions, "port" | "busPort">,
  ): Promise<BusNode> {
    const node = new BusNode(options);
    await node.#port.listen(["127.0.0.1"], options.busPort);
    node.#bus.perform(node.machine.start(Date.now()));
    node.#port.start();
    return node;
  }

  /** Number of malformed bus messages received. */
  get malformedCount(): number {
    return this.machine.state.malformed;
  }

  ask(request: ClusterRequest): Answer {
    const { answer, effects } = this.machine.ask(request, Date.now());
    this.#bus.perform(effects);
    return answer;
  }

  /** Like `ask`, but throws if the node refuses the request. */
  must(request: ClusterRequest): Answer {
    return checkAnswer(this.ask(request), request);
  }

  stop(): void {
    this.#port.stop();
  }
}
