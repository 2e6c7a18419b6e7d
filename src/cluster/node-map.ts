// The nodes of a cluster by id, and lists of them. Ticks and heartbeats go through them all, again and again, so a list
// is made once and kept until somebody comes, goes or becomes known.
import { FLAG_HANDSHAKE, FLAG_MYSELF, type NodeId } from "./bus/message.ts";
import type { ClusterNode } from "./node.ts";

export class NodeMap extends Map<NodeId, ClusterNode> {
  #all: readonly ClusterNode[] | undefined;
  #peers: readonly ClusterNode[] | undefined;

  /** All nodes, as they are now: whoever goes through the list may add and remove some. */
  get all(): readonly ClusterNode[] {
    return (this.#all ??= [...this.values()]);
  }

  /** Those with an identity of their own, this one left out; a list of the same kind. */
  get peers(): readonly ClusterNode[] {
    return (this.#peers ??= this.all.filter(({ flags }) => (flags & (FLAG_MYSELF | FLAG_HANDSHAKE)) === 0));
  }

  override set(id: NodeId, node: ClusterNode): this {
    this.#forgetLists();
    return super.set(id, node);
  }

  override delete(id: NodeId): boolean {
    this.#forgetLists();
    return super.delete(id);
  }

  override clear(): void {
    this.#forgetLists();
    super.clear();
  }

  #forgetLists(): void {
    this.#all = undefined;
    this.#peers = undefined;
  }
}
