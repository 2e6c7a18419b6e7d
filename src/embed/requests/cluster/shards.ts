// The nodes of an embedded cluster as the shards of a pool. The slot map is read from the nodes' memory, and each request
// runs through local-client.ts, so the pool leaves no connection and no timer behind.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { slotRanges } from "../../../base/slot-bitmap.ts";
import { pause } from "../../../io/clock.ts";
import { reasonOf } from "../../../io/reason.ts";
import { ListedNode, ListedShards } from "../../../proxy/inner/listed-shards.ts";
import { shardError } from "../../../proxy/upstream/destination.ts";
import { ShardLink } from "../../../proxy/upstream/link.ts";
import { type ConnectionProfile, DEFAULT_PROFILE } from "../../../proxy/upstream/profile.ts";
import { ASKING } from "../../../proxy/upstream/redirecting-request.ts";
import {
  deliverReply,
  errorText,
  isError,
  type ReplyReceiver,
} from "../../../proxy/upstream/reply-collector.ts";
import { IN_SCRIPT, RETRIED_ERROR } from "../../../resp/bound-connection.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { EmbeddedNode } from "../../nodes/node.ts";
import type { Request } from "../request.ts";

/** A request is retried for about 3 seconds while a slot is changing its owner. */
export const MAX_ATTEMPTS = 300;
export const RETRY_MS = 10;

export const isTransient = (reply: Uint8Array): boolean =>
  isError(reply) && RETRIED_ERROR.test(errorText(reply));

/** Returns the Error of a stopped or paused node, if the pool's reply reports one. */
export function unavailabilityIn(reply: Uint8Array): Error | undefined {
  const reason = isError(reply)
    ? /^ERR shard \S+: (the node on port .*)/.exec(errorText(reply))?.[1]
    : undefined;
  return reason === undefined ? undefined : new Error(reason);
}

class LocalLink extends ShardLink {
  declare readonly destination: LocalNode;
  override checksScripts = true;
  #isAsking = false;
  #process: unknown;

  override get isOpen(): boolean {
    return true;
  }

  override send(receiver: ReplyReceiver, bytes: Uint8Array, from = 0, to = bytes.length): void {
    const kind = this.#isAsking ? "asking" : this.profile === DEFAULT_PROFILE ? "check" : undefined;
    this.#isAsking = bytes === ASKING;
    if (this.#isAsking) return;
    const { node, set } = this.destination;
    // SCAN notices a restart by the new connection.
    if (this.#process !== node.latest) this.connectionCount++;
    this.#process = node.latest;
    const fail = (error: unknown): void =>
      receiver.fail(error instanceof ReplyError ? error : shardError(this.destination, reasonOf(error)));
    const request = set.latestRequest!;
    try {
      const { reply } = request.start(node, bytes.subarray(from, to), this.profile.database, kind);
      void reply.then((answer) => {
        // As a failure, a script's own error causes no second run.
        if (isTransient(answer) && errorText(answer).includes(IN_SCRIPT))
          receiver.fail(new ReplyError(errorText(answer)));
        else deliverReply(receiver, answer);
      }, fail);
    } catch (error) {
      fail(error);
    }
  }
}

class LocalNode extends ListedNode {
  readonly #links = new WeakMap<ConnectionProfile, LocalLink>();

  constructor(
    readonly node: EmbeddedNode,
    readonly set: LocalShards,
  ) {
    super({ host: node.host, port: node.port });
  }

  override link(profile: ConnectionProfile): ShardLink {
    return this.#links.getOrInsertComputed(profile, () => new LocalLink(this, profile, () => 0));
  }
}

export class LocalShards extends ListedShards<LocalNode> {
  /** The requests of a handle run in order, so this is the one that the links work for. */
  latestRequest: Request | undefined;
  readonly #known = new WeakMap<EmbeddedNode, LocalNode>();
  /** The values on which the slot map depended when it was read. */
  #basis: readonly unknown[] = [];

  constructor(private readonly members: () => readonly EmbeddedNode[]) {
    super();
  }

  /** Reads the slot map again if a node, a role or the number of a master's slots has changed. */
  update(): void {
    const basis: unknown[] = [];
    for (const { cluster, isRunning } of this.members()) {
      const master = cluster.state.shardMasterOf(cluster.state.myself);
      basis.push(isRunning, master, master?.configEpoch, master?.slotCount);
    }
    if (basis.length === this.#basis.length && basis.every((each, i) => each === this.#basis[i])) return;
    this.#basis = basis;
    this.refreshTopology();
  }

  refreshTopology(): void {
    const members = this.members().toSorted((a, b) => Number(b.isRunning) - Number(a.isRunning));
    const nodes = members.map((node) =>
      this.#known.getOrInsertComputed(node, () => new LocalNode(node, this)),
    );
    const byId = new Map(nodes.map((each) => [each.node.cluster.id as string | undefined, each]));
    // If a whole shard is down, only the other nodes know its slots.
    const { slots } = members[0]!.cluster.state;
    const owners = Array.from({ length: SLOT_COUNT }, (_, slot) => byId.get(slots.owner(slot)?.id));
    // Like `masterOfSlot`, trust each running node about its own shard, and prefer the highest configEpoch.
    const masters = members.flatMap(({ cluster: { state }, isRunning }) =>
      isRunning ? (state.shardMasterOf(state.myself) ?? []) : [],
    );
    for (const master of masters.toReversed().toSorted((a, b) => Number(a.configEpoch - b.configEpoch)))
      for (const { start, end } of slotRanges(master.slots)) owners.fill(byId.get(master.id), start, end + 1);
    this.list(nodes, owners);
  }

  /** Also waits for a master that is recovering, or that still shows the keys of a slot which it has lost. */
  async syncMasters(): Promise<void> {
    const isSettling = ({ node }: LocalNode): boolean =>
      node.isRunning && (node.isRecovering || node.cluster.showsLostKeys);
    const { listener } = this.latestRequest!;
    for (let attempt = 1; ; attempt++) {
      this.update();
      listener.onRetry();
      if (attempt === MAX_ATTEMPTS || !this.shards.some(isSettling)) return;
      await pause(RETRY_MS);
    }
  }
}
