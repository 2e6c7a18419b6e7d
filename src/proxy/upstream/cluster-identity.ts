// Recognizes the proxy's cluster by the node IDs in its slot map, because another server can take over an address.
// A server is a member if its own map has a known ID. That includes new members, and needs only CLUSTER SLOTS.
import { readSlots, type SlotOwners } from "../../client/slots.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { errorText, isError } from "./reply-collector.ts";

export const CLUSTER_SLOTS = encodeRequest(["CLUSTER", "SLOTS"]);
export const NOT_A_MEMBER =
  "the server at this address is not a member of the cluster: it is empty, standalone or in another cluster";
/** Another cluster is adopted if no member answers for this long. */
const ADOPTION_DELAY_MS = 5000;
/** After a server's first mismatch, the other nodes get this long to show that the whole cluster was replaced. */
const SURVEY_MS = 300;
const STANDALONE = /^ERR (.*cluster support disabled|unknown command)/;

type NodeIds = ReadonlySet<string>;

interface IdentifiedCluster<Node> {
  servingNodes(): readonly Node[];
  nowMs(): number;
  refresh(from?: Node): void;
  onForeign(node: Node): void;
  onAdopted(node: Node): void;
}

const idsOf = (ranges: readonly SlotOwners[]): NodeIds =>
  new Set(ranges.flatMap(({ nodes }) => nodes.flatMap(({ id }) => id ?? [])));

const overlaps = (a: NodeIds, b: NodeIds): boolean => !a.isDisjointFrom(b);

export class ClusterIdentity<Node extends object> {
  /** Empty until a map has listed several nodes: a single node may be an empty one that has yet to join. */
  #ids: NodeIds = new Set();
  /** The cluster that was given up while it was unreachable. It takes precedence if it returns. */
  #abandonedIds: NodeIds = new Set();
  #foreignSinceMs = new WeakMap<Node, number>();
  /** Time of the first mismatch since a member last answered. */
  #doubtedAtMs: number | undefined;

  constructor(private readonly cluster: IdentifiedCluster<Node>) {}

  get isKnown(): boolean {
    return this.#ids.size > 0;
  }

  isForeign(node: Node): boolean {
    return this.#foreignSinceMs.has(node);
  }

  /** True while a foreign node may still turn out to belong to the rebuilt cluster. */
  isUndecided(node: Node): boolean {
    return this.cluster.nowMs() - (this.#foreignSinceMs.get(node) ?? -Infinity) < SURVEY_MS;
  }

  continueFrom(other: ClusterIdentity<Node>): void {
    this.#ids = other.#ids;
  }

  /** Call for each slot map that the proxy uses. */
  learn(ranges: readonly SlotOwners[]): void {
    const ids = idsOf(ranges);
    if (ids.size > (this.isKnown ? 0 : 1)) this.#ids = ids;
  }

  /** Call for each reply to CLUSTER SLOTS. An error such as BUSY leaves the node's status unchanged. */
  observe(node: Node, reply: Uint8Array): void {
    if (isError(reply) && !STANDALONE.test(errorText(reply))) return;
    const ids = idsIn(reply);
    if (overlaps(ids, this.#abandonedIds)) return this.#adopt(node, ids);
    if (this.isKnown && !overlaps(ids, this.#ids)) return this.#onMismatch(node, ids);
    this.#foreignSinceMs.delete(node);
    this.#doubtedAtMs = undefined;
  }

  #onMismatch(node: Node, ids: NodeIds): void {
    const { cluster } = this;
    const [nowMs, serving, isNew] = [cluster.nowMs(), cluster.servingNodes(), !this.isForeign(node)];
    if (isNew) this.#foreignSinceMs.set(node, nowMs);
    this.#doubtedAtMs ??= nowMs;
    if (ids.size > 0) {
      if (serving.length > 0 && serving.every((each) => this.isForeign(each))) return this.#adopt(node, ids);
      if (nowMs - this.#doubtedAtMs >= ADOPTION_DELAY_MS) return this.#adopt(node, ids, this.#ids);
    }
    cluster.refresh();
    // The rotation alone can spend the whole adoption delay on unreachable members.
    for (const each of serving) if (isNew || !this.isForeign(each)) cluster.refresh(each);
    if (isNew) cluster.onForeign(node);
  }

  #adopt(node: Node, ids: NodeIds, abandonedIds: NodeIds = new Set()): void {
    this.#ids = ids.size > 1 || overlaps(ids, this.#abandonedIds) ? ids : new Set();
    this.#abandonedIds = abandonedIds;
    this.#foreignSinceMs = new WeakMap();
    this.#doubtedAtMs = undefined;
    this.cluster.onAdopted(node);
    for (const each of [node, ...this.cluster.servingNodes()]) this.cluster.refresh(each);
  }
}

function idsIn(reply: Uint8Array): NodeIds {
  try {
    return idsOf(readSlots(readReply(reply), ""));
  } catch {
    return new Set();
  }
}
