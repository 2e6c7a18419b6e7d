// Injects the faults that `slotmesh chaos` requests into the nodes of `slotmesh cluster`. This code runs in
// the supervisor (the `slotmesh cluster` process, which starts one child process per node) and executes one
// request at a time.
import { promote } from "../../admin/failover.ts";
import { type NodeLine, viewOf } from "../../admin/node-view.ts";
import { type CommandLink, withLink } from "../../client/command-link.ts";
import { NodeReplyError } from "../../client/errors.ts";
import { readInfo } from "../../client/info.ts";
import { suggestion } from "../../config/nearest.ts";
import { pause, Sequence } from "../../io/clock.ts";
import { remove } from "../../io/disk.ts";
import { RestartPolicy } from "../../local-cluster/restart-policy.ts";
import { numberIn } from "../../resp/info-fields.ts";
import { COMMANDS } from "../command-line/commands.ts";
import { nodesNamed, portOf, type RunningNode } from "../running-node.ts";
import { SIMULATE_DATA_LOSS } from "./data-loss.ts";
import { NetworkFaults } from "./network-faults.ts";
import { findUnmaintainedSnapshot } from "./persistence.ts";

/**
 * The cluster's ports and `cluster-node-timeout`. `slotmesh chaos --for <seconds>` fetches them with a
 * request named `shape`, and uses them to choose the targets and durations of random faults.
 */
export interface ClusterShape {
  readonly ports: readonly number[];
  readonly nodeTimeoutMs: number;
}

/** The operations of the supervisor, which owns the node processes. */
export interface Supervised {
  readonly nodeTimeoutMs: number;
  readonly hasSentinels: boolean;
  readonly nodes: readonly RunningNode[];
  /** Connects to a node, retrying until the node listens or a timeout expires. */
  connectTo(node: RunningNode): Promise<CommandLink>;
  /** Starts a node that has exited, and sends it the messages. Resolves when the node responds or exits again. */
  start(node: RunningNode, messages?: readonly string[]): Promise<void>;
  /** See `Formation.untilReplaced`. */
  untilReplaced(port: number): Promise<string | undefined>;
  /** On timeout, rejects with an Error that describes the unmet condition. */
  untilHealthy(): Promise<void>;
}

/** Maximum time to wait for a node's process to exit. */
const EXIT_TIMEOUT_MS = 60_000;

/** The request that `restart --lose-data` sends. */
export const RESTART_WITHOUT_DATA = "restart-without-data";
/** The dashboard's restart: a running node keeps its keys, and a stopped master waits for its sentinels. */
export const RESTART_SAFELY = "restart-safely";

/** The states in which a node has a process. */
const UP = ["running", "paused"] as const;
/** The states from which a node can be restarted. */
const RESTARTABLE = [...UP, "down", "ended"] as const;

const hasProcess = ({ state }: RunningNode): boolean => state === "running" || state === "paused";

export class Faults {
  readonly #requests = new Sequence();
  readonly network: NetworkFaults;
  readonly policy: RestartPolicy<RunningNode, string>;

  constructor(private readonly cluster: Supervised) {
    this.network = new NetworkFaults(cluster.nodes);
    this.policy = new RestartPolicy({
      all: () => cluster.nodes,
      isStopped: ({ state }) => state === "down" || state === "ended",
      isPaused: ({ state }) => state === "paused",
      resume: (node) => void this.#resume(node),
      healNetwork: () => this.network.heal(),
      hasSentinels: () => cluster.hasSentinels,
      untilReplaced: ({ port }) => cluster.untilReplaced(port),
      start: (node) => this.#startStopped(node),
      restartWithData: (node) => this.#restartWithData(node),
    });
  }

  /** Returns a one-line result. Rejects with an Error if the request is invalid or fails. */
  execute(words: readonly string[]): Promise<string> {
    return this.#requests.run(() => this.#execute(words));
  }

  async #execute([fault = "", ...args]: readonly string[]): Promise<string> {
    switch (fault) {
      case "shape": {
        const { nodes, nodeTimeoutMs } = this.cluster;
        return JSON.stringify({ ports: nodes.map(portOf), nodeTimeoutMs } satisfies ClusterShape);
      }
      case "heal":
        if (args.length > 0) throw new Error("heal takes no arguments: it undoes all faults");
        await this.policy.heal();
        await this.cluster.untilHealthy();
        return "the cluster is healthy";
      case "kill":
        return await this.#each(args, UP, (node) => this.#end(node, "SIGKILL"));
      case "stop":
        return await this.#each(args, UP, (node) => this.#end(node, "SIGTERM"));
      case "restart":
        return await this.#each(args, RESTARTABLE, (node) => this.#restart(node));
      case RESTART_WITHOUT_DATA:
        return await this.#each(args, RESTARTABLE, (node) => this.#restartWithoutData(node));
      case RESTART_SAFELY:
        return await this.#each(args, RESTARTABLE, (node) => this.policy.restart(node));
      case "pause":
        return await this.#each(args, UP, (node) => this.#pause(node));
      case "resume":
        return await this.#each(args, UP, (node) => this.#resume(node));
      case "failover":
        return await this.#each(args, ["running"], (node) => this.#failover(node));
      case "partition":
        return this.network.partition(args);
      case "delay":
        return this.network.delay(args);
      case "drop":
        return this.network.drop(args);
      default:
        throw new Error(`unknown fault '${fault}'${suggestion(fault, Object.keys(COMMANDS.chaos.words))}`);
    }
  }

  /**
   * Applies `work` to every node that `args` names, and joins the results.
   * @param wanted the allowed states; if any named node is in another state, the call rejects before any work
   * starts
   */
  async #each(
    args: readonly string[],
    wanted: readonly RunningNode["state"][],
    work: (node: RunningNode) => string | Promise<string>,
  ): Promise<string> {
    if (args.length === 0) throw new Error("specify the port of a node");
    const nodes = new Set(args.flatMap((ports) => nodesNamed(ports, this.cluster.nodes)));
    for (const node of nodes) this.#require(node, ...wanted);
    const results = await Promise.all([...nodes].map(async (node) => `${node.port} ${await work(node)}`));
    return results.join("; ");
  }

  #pause(node: RunningNode): string {
    node.state = "paused";
    node.child.signal("SIGSTOP");
    return "is paused";
  }

  #resume(node: RunningNode): string {
    node.state = "running";
    node.child.signal("SIGCONT");
    return "was resumed";
  }

  #require({ port, state }: RunningNode, ...wanted: readonly RunningNode["state"][]): void {
    if (!wanted.includes(state)) throw new Error(`node ${port} is ${state}, not ${wanted[0]}`);
  }

  async #end(node: RunningNode, signal: "SIGKILL" | "SIGTERM"): Promise<string> {
    const { child } = node;
    node.state = "down";
    child.signal(signal);
    child.signal("SIGCONT"); // a paused process cannot handle SIGTERM
    await this.#untilEnded(node);
    return `${signal === "SIGKILL" ? "was killed" : "was shut down"}, and stays down until it is restarted`;
  }

  async #untilEnded(node: RunningNode): Promise<void> {
    if ((await Promise.race([node.child.ended, pause(EXIT_TIMEOUT_MS)])) === undefined) {
      node.state = "running";
      throw new Error(
        `node ${node.port} has not exited: it is still saving its data, or cannot save it. Its log: ${node.logPath}`,
      );
    }
  }

  async #restart(node: RunningNode): Promise<string> {
    return await (hasProcess(node) ? this.#restartWithData(node) : this.#startStopped(node));
  }

  async #restartWithoutData(node: RunningNode): Promise<string> {
    if (hasProcess(node)) await this.#end(node, "SIGKILL");
    return `${await this.#startStopped(node, [SIMULATE_DATA_LOSS])}, without its keys`;
  }

  /** A node without persistence saves a snapshot first. If the save fails, the node keeps running. */
  async #restartWithData(node: RunningNode): Promise<string> {
    if (node.state === "paused") this.#resume(node);
    const snapshot = await withLink(this.cluster.connectTo(node), findUnmaintainedSnapshot);
    if (snapshot === undefined) {
      await this.#end(node, "SIGTERM");
      return await this.#startStopped(node);
    }
    await this.#saveAndStop(node);
    const result = await this.#startStopped(node);
    // Delete the snapshot that was created for this restart. Nothing would update the file, so a later restart
    // would load stale keys from it.
    if (!snapshot.exists) remove(snapshot.path);
    return result;
  }

  async #saveAndStop(node: RunningNode): Promise<void> {
    const link = await this.cluster.connectTo(node);
    node.state = "down";
    // On success there is no reply: the connection closes.
    const outcome = await link.ask("SHUTDOWN", "SAVE").catch((error: unknown) => error);
    link.close();
    if (!(outcome instanceof NodeReplyError)) return await this.#untilEnded(node);
    node.state = "running";
    throw new Error(
      `node ${node.port} could not save its data and keeps running (${outcome.reply}). Its log: ${node.logPath}`,
    );
  }

  async #failover(node: RunningNode): Promise<string> {
    await withLink(this.cluster.connectTo(node), async (link) => {
      await this.#requireReplica(node, link);
      if (!(await promote(link)))
        throw new Error(`the failover to node ${node.port} failed: see ${node.logPath}`);
    });
    return "was promoted to master";
  }

  /** Rejects if the node cannot start a manual failover, where possible with a command to run instead. */
  async #requireReplica({ port }: RunningNode, link: CommandLink): Promise<void> {
    if (numberIn(await readInfo(link, "cluster"), "cluster_enabled") !== 1)
      throw new Error(
        "sentinels control these failovers: send SENTINEL FAILOVER <master name> to a sentinel",
      );
    const { myself, nodes } = await viewOf(link);
    const isRunning = (line: NodeLine): boolean =>
      this.cluster.nodes.some((each) => each.port === line.port && each.state === "running");
    const master = nodes.find(({ id }) => id === myself.masterId);
    if (master !== undefined && !isRunning(master))
      throw new Error(
        `a manual failover needs the master, and ${master.port} is down or paused: run slotmesh chaos heal first`,
      );
    if (myself.masterId !== undefined) return;
    const replicas = nodes.filter((line) => line.masterId === myself.id && isRunning(line));
    if (replicas.length === 0)
      throw new Error(`node ${port} is a master without a running replica to promote`);
    const commands = replicas.map((replica) => `slotmesh chaos failover ${replica.port}`);
    throw new Error(`node ${port} is a master; name the replica to promote: ${commands.join(" or ")}`);
  }

  async #startStopped(node: RunningNode, messages?: readonly string[]): Promise<string> {
    await this.cluster.start(node, messages);
    this.#require(node, "running");
    return `was restarted as process ${node.child.pid}`;
  }
}
