// The state that hosts share with each other. A host stores it in the `cluster-host-state` directive of its nodes,
// so hosts need no protocol or credentials of their own, and the state disappears with the nodes.
import { type Address, addressText } from "../../client/address.ts";
import type { Ask } from "../../client/link-pool.ts";
import { digest } from "../../io/hash.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import { addressesOf, type HostRecord, type HostSettings } from "./host.ts";

export const STATE_DIRECTIVE = "cluster-host-state";

/** `new`: the host has never seen a cluster. `removed`: the cluster has forgotten all its nodes. */
export type Phase = "new" | "joining" | "member" | "removed";
export type Activity = "idle" | "repair" | "stop";

export interface HostState {
  readonly phase: Phase;
  readonly activity: Activity;
  readonly firstPort: number;
  readonly nodes: number;
  /** Number of replicas per master, if the host knows it. */
  readonly replicas: number | undefined;
  /** A digest of the host's list of peers. */
  readonly peers: string;
}

/** Readers ignore fields that they do not know, so a later release can add some. */
export const formatState = (state: HostState): string =>
  Object.entries(state)
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))
    .join(",");

/** Returns undefined for a node that no host runs. */
export function parseState(text: string): HostState | undefined {
  const fields = new Map(text.split(",").map((field) => field.split("=") as [string, string]));
  if (!fields.has("phase")) return undefined;
  return {
    phase: fields.get("phase") as Phase,
    activity: fields.get("activity") as Activity,
    firstPort: Number(fields.get("firstPort")),
    nodes: Number(fields.get("nodes")),
    replicas: fields.has("replicas") ? Number(fields.get("replicas")) : undefined,
    peers: fields.get("peers") ?? "",
  };
}

export async function readState(ask: Ask, node: Address): Promise<HostState | undefined> {
  const reply = await ask(node, "CONFIG", "GET", STATE_DIRECTIVE);
  return parseState(String(fieldsOf(reply).get(STATE_DIRECTIVE) ?? ""));
}

/** This host's state. A starting node gets `text` as a flag. */
export class SharedState {
  #state: HostState;

  constructor(
    private readonly settings: HostSettings,
    record: HostRecord,
    private readonly ask: Ask,
  ) {
    const memberPhase = record.joinedIds.length > 0 ? "member" : "joining";
    this.#state = {
      phase: record.hasSeenCluster ? memberPhase : "new",
      activity: "idle",
      firstPort: settings.ports[0]!,
      nodes: settings.ports.length,
      replicas: settings.replicas ?? record.replicas,
      peers: digest("sha256", settings.peers.map(addressText).toSorted().join()).slice(0, 12),
    };
  }

  get current(): HostState {
    return this.#state;
  }

  get text(): string {
    return formatState(this.#state);
  }

  /** Changes the state, unless the host is stopping. Skips nodes that do not answer; see `publish`. */
  async change(changes: Partial<HostState>): Promise<void> {
    const before = this.text;
    if (this.#state.activity !== "stop") this.#state = { ...this.#state, ...changes };
    if (this.text !== before) await this.publish();
  }

  /** Writes the state to the nodes. The host repeats this regularly, because a node can miss a change. */
  async publish(): Promise<void> {
    const { ask, settings } = this;
    await Promise.allSettled(
      addressesOf(settings).map((node) => ask(node, "CONFIG", "SET", STATE_DIRECTIVE, this.text)),
    );
  }
}
