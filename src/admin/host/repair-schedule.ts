// Decides when a host repairs the placement: when it starts or joins, and when a failed node has returned. At
// other times the host leaves the cluster alone, so that it does not undo a manual failover or disturb a drain.
import { sum } from "../../base/numbers.ts";
import { isUnreachable, type NodeView } from "../node-view.ts";
import type { NodeCheck } from "./node-check.ts";

/** A node that has failed more recently may be restarting. A repair without it could cost needless full syncs. */
const FAILED_NODE_GRACE_MS = 60_000;
const FIRST_RETRY_MS = 1000;
const MAX_RETRY_MS = 60_000;

export class RepairSchedule {
  isDue = true;
  #failedSinceMs: ReadonlyMap<string, number> = new Map();
  #failMessages = 0;
  #retryAtMs = 0;
  #retryMs = FIRST_RETRY_MS;

  /**
   * A node can fail and return between two views, because a survey waits for silent peers. The number of FAIL
   * messages reveals such a failure.
   * @param checks must be older than the view
   */
  observe({ nodes }: NodeView, checks: readonly NodeCheck[], nowMs: number): void {
    const before = this.#failedSinceMs;
    const failed = nodes.filter(
      (line) => line.flags.has("fail") || (before.has(line.id) && isUnreachable(line)),
    );
    this.#failedSinceMs = new Map(failed.map(({ id }) => [id, before.get(id) ?? nowMs]));
    if (nodes.some(({ id }) => before.has(id) && !this.#failedSinceMs.has(id))) this.isDue = true;
    if (checks.length === 0 || checks.some(({ failMessages }) => failMessages === undefined)) return;
    const failMessages = sum(checks.map((check) => check.failMessages!));
    if (failMessages > this.#failMessages && failed.length === 0) this.isDue = true;
    this.#failMessages = failMessages;
  }

  /**
   * Returns the reason why the cluster is not calm enough for a repair, or undefined.
   * @param isJoining a joining host does not wait for failed nodes, because their shards lack replicas
   */
  findObstacle({ nodes }: NodeView, nowMs: number, isJoining: boolean): string | undefined {
    const isSettled = (id: string): boolean =>
      this.#failedSinceMs.has(id) &&
      (isJoining || nowMs - this.#failedSinceMs.get(id)! >= FAILED_NODE_GRACE_MS);
    const line = nodes.find((each) => isUnreachable(each) && (each.slots.length > 0 || !isSettled(each.id)));
    return (
      line && `waiting for node ${line.ip === "" ? line.id : `${line.ip}:${line.port}`}, which is unreachable`
    );
  }

  get hasFailedNodes(): boolean {
    return this.#failedSinceMs.size > 0;
  }

  mayRetry(nowMs: number): boolean {
    return nowMs >= this.#retryAtMs;
  }

  onSuccess(): void {
    this.isDue = false;
    this.#retryMs = FIRST_RETRY_MS;
  }

  onFailure(nowMs: number): void {
    this.#retryAtMs = nowMs + this.#retryMs;
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
  }
}
