// A fake cluster for testing the CLI commands that reshard a cluster. Its nodes reply like masters that
// support atomic slot migration, and the test controls the outcome of each migration job. The nodes store no
// keys: `keysOfSlot` supplies the key counts.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { rangesOf, rangeText } from "../../../src/base/slot-bitmap.ts";
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { FakeTarget } from "../migration/fake-target.ts";

interface FakeNode {
  readonly id: string;
  readonly target: FakeTarget;
  /** True if the node has not joined the cluster or was removed from it. */
  isOutsideCluster: boolean;
}

interface FakeJob {
  readonly name: string;
  readonly source: FakeNode;
  readonly targetId: string;
  readonly slots: readonly number[];
  state: string;
  message: string;
  keysSent: number;
}

/** Advances a running job. Called each time a client polls with CLUSTER GETSLOTMIGRATIONS. */
export type JobStep = (job: FakeJob) => void;

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const array = (parts: readonly string[]): string => `*${parts.length}\r\n${parts.join("")}`;

export class FakeCluster {
  readonly jobs: FakeJob[] = [];
  readonly owners = new Map<number, string>();
  keysOfSlot: (slot: number) => number = () => 10;
  onPoll: JobStep = (job) => {
    job.state = "success";
  };
  readonly #nodes: FakeNode[] = [];

  /** Starts `masters` masters with equal slot ranges, and one extra node outside the cluster. */
  static async start(scope: Scope, masters: number): Promise<FakeCluster> {
    const cluster = new FakeCluster();
    for (let i = 0; i <= masters; i++) {
      const target: FakeTarget = await FakeTarget.start(scope, () =>
        cluster.#answer(node, target.words.at(-1)!),
      );
      const node: FakeNode = {
        id: String(i).repeat(40).slice(0, 40),
        target,
        isOutsideCluster: i === masters,
      };
      cluster.#nodes.push(node);
    }
    for (let slot = 0; slot < SLOT_COUNT; slot++)
      cluster.owners.set(slot, cluster.#nodes[Math.floor((slot * masters) / SLOT_COUNT)]!.id);
    return cluster;
  }

  get ports(): number[] {
    return this.#nodes.map(({ target }) => target.port);
  }

  /** Number of slots that each node owns. */
  get slotCounts(): number[] {
    return this.#nodes.map(({ id }) => this.#slotsOf(id).length);
  }

  /** Returns the requests with the given subcommand, from all nodes. */
  requestsOf(name: string): readonly string[][] {
    return this.#nodes.flatMap(({ target }) => target.words.filter((words) => words[1] === name));
  }

  /** Waits until at least `count` jobs have started in total. */
  async untilBegun(count: number): Promise<void> {
    await eventually(() => this.jobs.length >= count, `${count} migration jobs have started`);
  }

  #slotsOf(id: string): number[] {
    return [...this.owners.keys()].filter((slot) => this.owners.get(slot) === id);
  }

  #answer(node: FakeNode, [command, name, ...rest]: readonly string[]): string {
    if (command === "INFO") return bulk("# Keyspace\r\n");
    if (command === "FUNCTION") return "*0\r\n";
    switch (name) {
      case "NODES":
        return bulk(this.#table(node));
      case "COUNTKEYSINSLOT":
        return `:${this.keysOfSlot(Number(rest[0]))}\r\n`;
      case "MIGRATESLOTS":
        return this.#begin(node, rest);
      case "GETSLOTMIGRATIONS":
        return this.#pollJobs(node);
      case "MEET":
        node.isOutsideCluster = false;
        return "+OK\r\n";
      case "FORGET":
        if (!this.#nodes.some(({ id }) => id === rest[0])) return "-ERR Unknown node\r\n";
        this.#nodes.find(({ id }) => id === rest[0])!.isOutsideCluster = true;
        return "+OK\r\n";
      default:
        return `-ERR unknown subcommand '${name}'\r\n`;
    }
  }

  #table(myself: FakeNode): string {
    const seen = myself.isOutsideCluster
      ? [myself]
      : this.#nodes.filter(({ isOutsideCluster }) => !isOutsideCluster);
    const lines = seen.map(({ id, target: { port } }) => {
      const flags = id === myself.id ? "myself,master" : "master";
      const slots = rangesOf(this.#slotsOf(id)).map(rangeText).join(" ");
      return `${id} 127.0.0.1:${port}@${port + 1} ${flags} - 0 1 1 connected ${slots}`.trimEnd();
    });
    return `${lines.join("\n")}\n`;
  }

  /** Handles CLUSTER MIGRATESLOTS. The arguments are `SLOTSRANGE start end … NODE id`. */
  #begin(source: FakeNode, words: readonly string[]): string {
    const numbers = words.slice(1, -2).map(Number);
    if (numbers.some(Number.isNaN)) return "-ERR Invalid or out of range slot\r\n";
    const slots: number[] = [];
    for (let i = 0; i < numbers.length; i += 2)
      for (let slot = numbers[i]!; slot <= numbers[i + 1]!; slot++) slots.push(slot);
    if (slots.some((slot) => this.owners.get(slot) !== source.id))
      return "-ERR Slots are not served by this node.\r\n";
    const name = String(this.jobs.length).padStart(40, "0");
    this.jobs.push({
      name,
      source,
      targetId: words.at(-1)!,
      slots,
      state: "snapshotting",
      message: "",
      keysSent: 0,
    });
    return "+OK\r\n";
  }

  #pollJobs(source: FakeNode): string {
    const own = this.jobs.filter((job) => job.source === source);
    return array(
      own.map((job) => {
        const wasActive = job.state === "snapshotting";
        if (wasActive) this.onPoll(job);
        if (wasActive && job.state === "success")
          for (const slot of job.slots) this.owners.set(slot, job.targetId);
        const { name, targetId, state, message, slots, keysSent } = job;
        const texts = ["name", name, "operation", "EXPORT", "slot_ranges", `${slots[0]}-${slots.at(-1)}`];
        texts.push("target_node", targetId, "state", state, "message", message, "keys_sent");
        return array([...texts.map(bulk), `:${keysSent}\r\n`]);
      }),
    );
  }
}
