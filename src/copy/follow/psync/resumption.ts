// Resumes a shard's replication stream with a partial resync, from the same master or from its promoted replica.
import { tryQuery } from "../../../client/command-link.ts";
import { OperatorError } from "../../../client/errors.ts";
import type { Target } from "../../../client/resp-client.ts";
import { monotonicMs, pause } from "../../../io/clock.ts";
import { type NodeLine, viewOf } from "../../../admin/node-view.ts";
import type { StreamPosition } from "../../../log/aof-position.ts";
import type { CopiedShard } from "../../deployment.ts";
import { LinkLost } from "../../source/link-input.ts";
import { SourceMaster } from "../../source/source-master.ts";
import { PsyncPostponed, ReplicaLink } from "../../source/replica-link.ts";
import { requireMasterRole } from "./requirements.ts";

/** Long enough for a failover with the default `cluster-node-timeout`. */
const TIMEOUT_MS = 60_000;
const RETRY_MS = 200;
const START_AGAIN = "Run the same command again, which starts with a new copy.";

export interface Resumed {
  readonly shard: CopiedShard;
  readonly link: ReplicaLink;
  readonly position: StreamPosition;
}

export class Resumption {
  /** The nodes that can name the master after a failover. */
  #nodes: readonly Target[] = [];
  #opened: { close(): void } | undefined;
  #isClosed = false;

  constructor(private shard: CopiedShard) {}

  /** Remembers the cluster's nodes while the master is still reachable. */
  async learnNodes(master: SourceMaster): Promise<void> {
    if (this.shard.nodeId === undefined) return;
    const { nodes } = await master.query(viewOf);
    this.#nodes = nodes.map((node) => this.#targetOf(node));
  }

  /** Rejects with an OperatorError if the stream cannot continue at `from`. */
  async resume(from: StreamPosition, loss: LinkLost): Promise<Resumed> {
    const deadlineMs = monotonicMs() + TIMEOUT_MS;
    for (let attempt = 0; !this.#isClosed; attempt++) {
      // The pause also prevents a busy loop if the link fails again at once.
      await pause(RETRY_MS);
      try {
        return await this.#attempt(await this.#findMaster(attempt), from, loss);
      } catch (error) {
        this.#opened?.close();
        if (!(error instanceof LinkLost || error instanceof PsyncPostponed)) throw error;
        if (monotonicMs() > deadlineMs)
          throw new OperatorError(
            `lost the source's replication stream for ${TIMEOUT_MS / 1000} s: ${error.message}. ${START_AGAIN}`,
          );
      }
    }
    throw loss;
  }

  close(): void {
    this.#isClosed = true;
    this.#opened?.close();
  }

  async #attempt(shard: CopiedShard, from: StreamPosition, loss: LinkLost): Promise<Resumed> {
    if (this.#isClosed) throw loss;
    const master = (this.#opened = new SourceMaster(shard));
    await (shard.nodeId === undefined ? requireMasterRole(master) : master.checkSlots()).finally(() =>
      master.close(),
    );
    const link = (this.#opened = await ReplicaLink.open(shard.target));
    if (this.#isClosed) throw loss;
    const position = await link.psync(from);
    if (position.type === "full")
      throw new OperatorError(
        `lost the source's replication stream (${loss.message}), and ${shard.address} cannot resume it. If the import lagged, raise client-output-buffer-limit for replicas and repl-backlog-size on the source. ${START_AGAIN}`,
      );
    this.shard = shard;
    return { shard, link, position };
  }

  /** Asks another node in each attempt. The node that it names is then checked through its own view. */
  async #findMaster(attempt: number): Promise<CopiedShard> {
    const informant = this.#nodes[attempt % this.#nodes.length];
    const view = informant && (await tryQuery(informant, viewOf));
    const slot = this.shard.slots[0]!.start;
    const owner = view?.nodes.find(({ slots }) =>
      slots.some(({ start, end }) => slot >= start && slot <= end),
    );
    if (owner === undefined || owner.id === this.shard.nodeId) return this.shard;
    const target = this.#targetOf(owner);
    return { ...this.shard, nodeId: owner.id, target, address: `${target.host}:${target.port}` };
  }

  #targetOf({ id, ip, port }: NodeLine): Target {
    const { nodeId, target } = this.shard;
    return id === nodeId ? target : { ...target, host: ip || target.host, port };
  }
}
