// Map of cluster nodes by id, with cached lists. Ticks and heartbeats iterate over all nodes often, so each
// list is built once and kept until a node is added, removed or renamed.
import { FLAG_HANDSHAKE, FLAG_MYSELF, type NodeId } from "./bus/message.ts";
import type { ClusterNode } from "./node.ts";

export class NodeMap extends Map<NodeId, ClusterNode> {
  #all: readonly ClusterNode[] | undefined;
  #peers: readonly ClusterNode[] | undefined;

  /** Snapshot of all nodes. The caller may add and remove nodes while iterating over it. */
  get all(): readonly ClusterNode[] {
    return (this.#all ??= [...this.values()]);
  }

  /** Snapshot of all nodes except this node and nodes in handshake. */
  get peers(): readonly ClusterNode[] {
    return (this.#peers ??= this.all.filter(({ flags }) => (flags & (FLAG_MYSELF | FLAG_HANDSHAKE)) === 0));
  }

  override set(id: NodeId, node: ClusterNode): this {
    this.#invalidateLists();
    return super.set(id, node);
  }

  override delete(id: NodeId): boolean {
    this.#invalidateLists();
    return super.delete(id);
  }

  override clear(): void {
    this.#invalidateLists();
    super.clear();
  }

  #invalidateLists(): void {
    this.#all = undefined;
    this.#peers = undefined;
  }
}
