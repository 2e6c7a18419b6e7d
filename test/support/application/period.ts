// A period is the time between two checkpoints, and contains at most one fault. It decides where the documented
// exceptions apply, from what the nodes report and not from the plan: a busy machine causes failovers too.
import { parseNodes } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { type Host, type HostGroup, SETTLE_MS } from "../hosts/host-group.ts";
import { parseInfo } from "../info.ts";
import { slotOf } from "../load/slots.ts";
import type { Address } from "./routed-client.ts";

const SLOT_COUNT = 16_384;

export interface Master extends Address {
  readonly id: string;
  /** Changes with each promotion, so it also reveals a failover that a later one has undone. */
  readonly replId: string;
  readonly slots: readonly number[];
}

export class SlotOwners {
  readonly #owners: Master[] = [];

  private constructor(readonly masters: readonly Master[]) {
    for (const master of masters) for (const slot of master.slots) this.#owners[slot] = master;
  }

  /** Asks every node for its own slots, until exactly one node claims each slot. All hosts must be running. */
  static read(group: HostGroup): Promise<SlotOwners> {
    const tryRead = async (): Promise<SlotOwners | undefined> => {
      const nodes = await Promise.all((await group.nodes()).map((node) => readNode(group, node)));
      const masters = nodes.filter(({ slots }) => slots.length > 0);
      const claimed = masters.flatMap(({ slots }) => slots);
      const isExact = claimed.length === SLOT_COUNT && new Set(claimed).size === SLOT_COUNT;
      return isExact ? new SlotOwners(masters) : undefined;
    };
    return eventually(tryRead, SETTLE_MS, "each slot has one master");
  }

  of(key: string): Master {
    return this.ofSlot(slotOf(key));
  }

  ofSlot(slot: number): Master {
    return this.#owners[slot]!;
  }
}

async function readNode(group: HostGroup, { host, port }: Address): Promise<Master> {
  const lines = String(await group.must({ host, port }, "CLUSTER", "NODES")).split("\n");
  const { id, slots: ranges } = parseNodes(lines.find((line) => line.includes("myself"))!)[0]!;
  const info = parseInfo(String(await group.must({ host, port }, "INFO", "replication")));
  const slots = ranges.flatMap((range) => {
    const [first, last = first] = range.split("-").map(Number);
    return Array.from({ length: last! - first! + 1 }, (_, i) => first! + i);
  });
  return { id, host, port, replId: info.get("master_replid")!, slots };
}

export class Period {
  /** The hosts that the fault has stopped or cut off. */
  readonly victims = new Set<Host>();
  readonly #logStarts;

  private constructor(
    private readonly group: HostGroup,
    /** Counts from 0. */
    readonly index: number,
    /** The masters at the start of the period. */
    readonly owners: SlotOwners,
    private readonly hostOfNode: ReadonlyMap<string, string>,
  ) {
    this.#logStarts = new Map(group.hosts.map(({ child }) => [child, child.output.length]));
  }

  static async begin(group: HostGroup, index: number): Promise<Period> {
    const owners = await SlotOwners.read(group);
    const nodes = await eventually(() => group.nodes(), SETTLE_MS);
    return new Period(group, index, owners, new Map(nodes.map(({ id, host }) => [id, host])));
  }

  /**
   * Returns a predicate that is true for a key whose master has stayed a master, on a host that is no victim,
   * throughout the period so far. If the key's slot has moved, both masters must have.
   */
  async readSteadiness(): Promise<(key: string) => boolean> {
    const isSteady = await this.readSlotSteadiness();
    return (key) => isSteady(slotOf(key));
  }

  /** Like `readSteadiness`, but for a slot. */
  async readSlotSteadiness(): Promise<(slot: number) => boolean> {
    const now = await SlotOwners.read(this.group);
    const isIn = ({ masters }: SlotOwners, { id, replId }: Master): boolean =>
      masters.some((each) => each.id === id && each.replId === replId);
    const isSteady = (master: Master): boolean =>
      isIn(this.owners, master) && isIn(now, master) && !this.isVictim(master.host);
    return (slot) => isSteady(this.owners.ofSlot(slot)) && isSteady(now.ofSlot(slot));
  }

  /** True if the cluster has marked a node as failed that is not on a victim, which means that the node stalled. */
  get hasUnplannedFailure(): boolean {
    const logs = this.group.hosts.map(({ child }) => child.output.slice(this.#logStarts.get(child) ?? 0));
    const failures = [...logs.join("\n").matchAll(/Marking node (\w+) as failing/g)];
    return failures.some(([, id]) => !this.isVictim(this.hostOfNode.get(id!)));
  }

  isVictim(address: string | undefined): boolean {
    return [...this.victims].some(({ site }) => site.address === address);
  }
}
