// Stores a change of users or settings as cluster state (config/shared/), if a majority of the masters takes part.
import { bytesOf } from "../../base/byte-text.ts";
import type { Version } from "../../catalog/catalog.ts";
import { ignoreErrorReply, ignoreNodeFailure, isErrorReply, isRefused } from "../../client/errors.ts";
import { RESERVATION, type SharedEntry } from "../../config/shared/entries.ts";
import { comparisonWords, writeWords } from "../../config/shared/messages.ts";
import { nowMs } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import type { LiveNode } from "../live-cluster.ts";
import type { NodeView } from "../node-view.ts";
import { Rollout } from "./rollout.ts";

/** Stores the entries on a node. Returns the greatest version counter that the node has. */
const writeEntries = async (node: LiveNode, entries: readonly SharedEntry[]): Promise<number> =>
  Number(await node.ask("REPLCONF", ...writeWords(node.id, entries).map(bytesOf)));

/** Returns a node's users and settings as encoded entries. Returns an empty list if the node replies with an error. */
export async function readEntries(node: Pick<LiveNode, "askBytes">): Promise<string[]> {
  const reply = await node.askBytes("REPLCONF", ...comparisonWords()).catch(ignoreErrorReply);
  return Array.isArray(reply) ? reply.slice(1).map(String) : [];
}

/** Copies the cluster's users and settings to a node before it joins. Returns false if there are none, or on an error reply. */
export async function copyEntries(source: LiveNode, target: LiveNode): Promise<boolean> {
  const entries = (await readEntries(source)).map(bytesOf);
  const request = ["REPLCONF", ...writeWords(target.id, []), ...entries];
  return entries.length > 0 && (await target.ask(...request).catch(ignoreErrorReply)) !== undefined;
}

/** True if `nodes` include a majority of the masters that own slots. A master counts only if it also reports slots itself. */
function isMajority(nodes: readonly LiveNode[], view: NodeView): boolean {
  const owners = new Set(view.nodes.filter(({ slots }) => slots.length > 0).map(({ id }) => id));
  const voters = nodes.filter(({ id, initialView }) => owners.has(id) && initialView.myself.slots.length > 0);
  return 2 * voters.length > owners.size;
}

export class SharedChange {
  /** The nodes that have stored the change. */
  #storedOn: readonly LiveNode[] = [];
  /** The names of the stored entries. */
  names: ReadonlySet<string> = new Set();

  private constructor(
    /** The nodes that will store the change. Empty if the reservation has not reached a majority. */
    readonly nodes: readonly LiveNode[],
    private readonly view: NodeView,
    private readonly version: Version,
    /** Why the change cannot become cluster state. */
    private failureReason: string | undefined,
  ) {}

  /**
   * Chooses a version, and reserves it on a majority of the masters. Every later change then gets a greater version. That
   * is true even if the later operator's clock is behind, or if only a minority stores this change.
   */
  static async reserve(nodes: readonly LiveNode[], view: NodeView): Promise<SharedChange> {
    const errors: unknown[] = [];
    const recordError = (error: unknown): undefined => {
      errors.push(error);
      return ignoreNodeFailure(error);
    };
    const writeAll = async (targets: readonly LiveNode[], entries: SharedEntry[]) => {
      const counters = await Promise.all(
        targets.map((node) => writeEntries(node, entries).catch(recordError)),
      );
      return {
        responders: targets.filter((_, i) => counters[i] !== undefined),
        maxCounter: Math.max(0, ...counters.map((each) => each ?? 0)),
      };
    };
    const { responders, maxCounter } = await writeAll(nodes, []); // an empty write only reads the counters
    const version = { counter: Math.max(nowMs(), maxCounter + 1), origin: randomHex(8) };
    if (isMajority(responders, view)) {
      const reserved = await writeAll(responders, [{ name: RESERVATION, version, definition: undefined }]);
      if (isMajority(reserved.responders, view))
        return new SharedChange(responders, view, version, undefined);
    }
    return new SharedChange([], view, version, describeFailure(responders, errors, view));
  }

  /** Writes the change to the nodes. If a majority stores it, adds the nodes that have failed to the rollout's failures. */
  async store(definitions: ReadonlyMap<string, readonly string[]>, rollout: Rollout): Promise<void> {
    const entries = Array.from(definitions, ([name, definition]) => ({
      name,
      version: this.version,
      definition,
    }));
    this.names = new Set(definitions.keys());
    const attempt = new Rollout(this.nodes.length);
    this.#storedOn = await attempt.tryEach(this.nodes, "not stored", (node) =>
      writeEntries(node, entries).then(() => node),
    );
    if (this.isAgreed) rollout.failures.push(...attempt.failures);
    else if (attempt.failures.length > 0)
      this.failureReason = `no majority of the masters has stored it:\n${attempt.failures.join("\n")}`;
  }

  hasStored(node: object): boolean {
    return this.#storedOn.some((each) => each === node);
  }

  /** True if a majority of the masters has stored the change. Neither a restart nor a returning node can then undo it. */
  get isAgreed(): boolean {
    return isMajority(this.#storedOn, this.view);
  }

  /** True if the change survives a restart of the node, so that its configuration files need no rewrite. */
  isKeptBy(node: object): boolean {
    return this.isAgreed && this.hasStored(node);
  }

  report(rollout: Rollout): void {
    if (this.failureReason !== undefined)
      rollout.shortfalls.push(
        `this change is not cluster state, so a restart or a new node can undo it: ${this.failureReason}.`,
      );
    else if (this.isAgreed)
      rollout.advice =
        "A majority of the masters has stored the change, so a slotmesh node adopts it when it returns. For any other server, run the same command again with --yes.";
  }
}

/** Explains a failed reservation. Returns undefined if no node supports cluster state, or if no slot is assigned yet. */
function describeFailure(
  responders: readonly LiveNode[],
  errors: readonly unknown[],
  view: NodeView,
): string | undefined {
  if (view.nodes.every(({ slots }) => slots.length === 0)) return undefined;
  if (errors.some((error) => isErrorReply(error, "NOPERM"))) return "your user may not run REPLCONF";
  if (responders.length === 0 && errors.every(isRefused)) return undefined;
  if (errors.some(isRefused))
    return "too few masters run a slotmesh release that stores it. After an upgrade, run the command again";
  return "it needs a majority of the masters, which must be reachable and have working disks";
}
