// Runs the node processes of `slotmesh cluster`. A node that exits or is killed is reported but not restarted, so that the
// user can watch the cluster handle the failure. Only a node that crashes because of an internal error is restarted. With
// sentinels, a crashed master first waits until its replica has replaced it.
import type { ExitStatus } from "../../io/children.ts";
import { pathAndReasonOf } from "../../io/disk.ts";
import { printError } from "../../io/process.ts";
import { CRASH_EXIT_CODE } from "../../server/introspection/crash-report.ts";
import { describeExit } from "../describe-exit.ts";
import type { RunningNode } from "../running-node.ts";
import { SupervisedProcess } from "../supervised-process.ts";
import type { Member } from "./formation.ts";

/** Starts that may fail after a crash, about a minute in all. Another socket may briefly use the node's port. */
const MAX_STARTS = 10;
/** A node that crashes this often without answering in between cannot start. */
const MAX_CRASHES = 4;
const NO_LOG = { notice() {}, warn() {} };

interface NodeOwner {
  /** Exits are reported, and crashes repaired, only while the cluster is "running". */
  phase(): "forming" | "running" | "stopping";
  /** Returns the messages that give a new process the current network faults. */
  faultMessages(): readonly unknown[];
  /** See `Formation.untilReplaced`. */
  untilReplaced(port: number): Promise<string | undefined>;
  /** Rejects if the node does not answer in time. */
  untilAnswering(node: RunningNode): Promise<unknown>;
  onAllExited(): void;
}

export class NodeProcesses {
  readonly nodes: RunningNode[] = [];

  constructor(private readonly owner: NodeOwner) {}

  /** Starts a node for the first time. Rejects if its process cannot be created. */
  async add(member: Member): Promise<void> {
    const node = { ...member, logPath: `${member.dir}/node.log`, state: "running" } as RunningNode;
    await new Promise<void>((resolve, reject) => void this.#run(node, [], resolve).then(resolve, reject));
    if ("child" in node) this.nodes.push(node); // otherwise a stop has come first
  }

  /** Restarts a node that has exited. Resolves when the node responds or exits again. */
  restart(node: RunningNode, messages: readonly string[]): Promise<void> {
    return new Promise((resolve) => void this.#run(node, messages, resolve).then(resolve));
  }

  /** @param onStart called when the process exists, or in a running cluster when it responds or exits */
  async #run(node: RunningNode, messages: readonly string[], onStart: () => void): Promise<void> {
    const { owner } = this;
    const unsent = [...messages];
    /** Above 0 only from a crash until the node responds again. */
    let startsLeft = 0;
    let crashCount = 0;
    const process: SupervisedProcess = new SupervisedProcess(
      {
        name: `node ${node.port}`,
        logPath: node.logPath,
        args: node.args,
        messages: () => [...owner.faultMessages(), ...unsent.splice(0)],
        waitsToStart: false,
        prepare: async () => {
          const reason = startsLeft > 0 ? await owner.untilReplaced(node.port) : undefined;
          if (owner.phase() !== "stopping") return reason;
          return void process.freeze();
        },
        onStart: async (child) => {
          node.child = child;
          if (owner.phase() === "running" && (await this.#untilRunning(node))) startsLeft = crashCount = 0;
          onStart();
        },
        shouldRestart: (ending) => {
          if (isCrash(ending)) startsLeft = ++crashCount < MAX_CRASHES ? MAX_STARTS : 0;
          else startsLeft--;
          return this.#onExit(node, ending, startsLeft > 0);
        },
      },
      NO_LOG,
    );
    await process.run().catch((error: unknown) => {
      if (owner.phase() === "forming") throw error;
      node.state = "ended";
      this.#reportEnd(node, `node ${node.port} cannot be restarted: ${pathAndReasonOf(error)}`);
    });
  }

  /** Resolves to false if the node exits first, or does not answer in time. */
  async #untilRunning(node: RunningNode): Promise<boolean> {
    const { child, port } = node;
    node.state = "starting";
    const answered = this.owner.untilAnswering(node).then(
      () => true,
      () => false,
    );
    const hasAnswered = await Promise.race([answered, child.ended.then(() => false)]);
    if (!hasAnswered || node.state !== "starting") return false;
    node.state = "running";
    printError(`node ${port} was restarted as process ${child.pid}\n`);
    return true;
  }

  /** Returns true to restart the node. */
  #onExit(node: RunningNode, ending: ExitStatus, mayRestart: boolean): boolean {
    if (node.state === "down") return false;
    node.state = "ended";
    if (this.owner.phase() !== "running") return false;
    const event = `node ${node.port} (process ${node.child.pid}) ${describeNodeExit(ending)}`;
    if (!mayRestart) {
      this.#reportEnd(node, event);
      return false;
    }
    node.state = "crashed";
    printError(`${event}; see ${node.logPath}\n`);
    return true;
  }

  #reportEnd({ logPath }: RunningNode, event: string): void {
    const isLast = this.nodes.every(({ state }) => state === "ended");
    printError(`${event}. ${isLast ? "All nodes have exited." : "The other nodes keep running."}\n`);
    printError(`its log: ${logPath}\n`);
    if (isLast) this.owner.onAllExited();
  }
}

const isCrash = (ending: ExitStatus): boolean => "code" in ending && ending.code === CRASH_EXIT_CODE;

export const describeNodeExit = (ending: ExitStatus): string =>
  isCrash(ending)
    ? `crashed because of an internal error (exit code ${CRASH_EXIT_CODE})`
    : describeExit(ending);
