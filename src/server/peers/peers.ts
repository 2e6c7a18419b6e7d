// Sends requests to the masters of the cluster: over one pooled connection for each, or directly to this node.
import { type Failure, unavailable } from "../../catalog/messages.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import { type ClusterNode, hasFailed } from "../../cluster/node.ts";
import { isActiveMaster } from "../../cluster/shard-queries/shard-slots.ts";
import { monotonicMs, soon } from "../../io/clock.ts";
import { addressOf, type ConnectionParts, type OnResponse, PeerConnection } from "./peer-connection.ts";

const FAILED = unavailable("has failed");
const REPLACED = unavailable("is no longer a master at this address");

interface PeersParts<Request, Response> extends ConnectionParts<Request, Response> {
  /** Answers a request of this node to itself. */
  readonly handle: (request: Request, onResponse: OnResponse<Response>) => void;
  /** True for a request that blocks its connection for long, and therefore gets its own. */
  readonly isSlow?: (request: Request) => boolean;
}

export const labelOf = (node: ClusterNode): string => `node ${node.id.slice(0, 8)} at ${addressOf(node)}`;

export class Peers<Request, Response> {
  readonly #pooled = new Map<NodeId, PeerConnection<Request, Response>>();
  /** Includes the connections that serve a single request. */
  readonly #all = new Set<PeerConnection<Request, Response>>();
  #isStopped = false;

  constructor(private readonly parts: PeersParts<Request, Response>) {}

  isConnected(id: NodeId): boolean {
    return this.#pooled.get(id)?.isUsable === true;
  }

  /** Calls `onResponse` once, unless the node stops, and not before this method returns. */
  ask(peer: ClusterNode, request: Request, timeoutMs: number, onResponse: OnResponse<Response>): void {
    if (this.#isStopped) return;
    const { handle, isSlow, protocol, state } = this.parts;
    // This node does its part once the requests to the other nodes have left.
    if (peer === state.myself) return this.#soon(() => handle(request, onResponse));
    if (hasFailed(peer)) return this.#soon(() => onResponse(FAILED));
    if (peer.dialect === "redis" || peer.dialect === "valkey")
      return this.#soon(() => onResponse(protocol.unsupported));
    if (isSlow?.(request) === true) {
      const connection = this.#open(peer);
      return connection.ask(request, timeoutMs, (response) => {
        this.#close(connection, response);
        onResponse(response);
      });
    }
    if (this.#pooled.get(peer.id)?.peer !== peer || !this.isConnected(peer.id))
      this.#pooled.set(peer.id, this.#open(peer));
    this.#pooled.get(peer.id)!.ask(request, timeoutMs, onResponse);
  }

  /** Asks several masters. `done` receives all responses and the times of their receipt, in the same order. */
  askAll(
    masters: readonly ClusterNode[],
    requestFor: (index: number) => Request,
    timeoutMs: number,
    done: (responses: readonly (Response | Failure)[], receivedAtMs: readonly number[]) => void,
  ): void {
    const responses: (Response | Failure)[] = [];
    const receivedAtMs: number[] = [];
    let left = masters.length;
    if (left === 0) return this.#soon(() => done([], []));
    for (const [index, master] of masters.entries())
      this.ask(master, requestFor(index), timeoutMs, (response) => {
        responses[index] = response;
        receivedAtMs[index] = monotonicMs();
        if (--left === 0) done(responses, receivedAtMs);
      });
  }

  /** Closes the connections to former masters, so that no request waits for them, and idle ones if `closesIdle`. */
  sweep(closesIdle: boolean): void {
    const { nodes } = this.parts.state;
    for (const connection of this.#all) {
      const { peer, isIdle, isUsable } = connection;
      const isCurrent = nodes.get(peer.id) === peer && isActiveMaster(peer) && isUsable;
      if (hasFailed(peer)) this.#close(connection, FAILED);
      else if (!isCurrent || (closesIdle && isIdle)) this.#close(connection, REPLACED);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const connection of this.#all) connection.abandon();
  }

  #soon(run: () => void): void {
    soon(() => void (this.#isStopped || run()));
  }

  #open(peer: ClusterNode): PeerConnection<Request, Response> {
    const connection = new PeerConnection(this.parts, peer);
    this.#all.add(connection);
    return connection;
  }

  #close(connection: PeerConnection<Request, Response>, response: Response | Failure): void {
    this.#all.delete(connection);
    if (this.#pooled.get(connection.peer.id) === connection) this.#pooled.delete(connection.peer.id);
    connection.close(response);
  }
}
