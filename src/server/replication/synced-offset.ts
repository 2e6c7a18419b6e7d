// The replication offset that a replica has fsynced, which WAITAOF on its master needs. The AOF has its own
// offsets, so both are recorded when an fsync starts, and the replication offset counts once it completes.
import type { Backlog } from "../../replication/backlog.ts";
import type { NodeAof } from "../persistence/aof/aof.ts";

interface Logs {
  readonly backlog: Pick<Backlog, "end">;
  readonly aof: Pick<NodeAof, "state" | "loggedTo" | "syncedTo">;
}

export class SyncedOffset {
  #offset = 0;
  #syncStart: { readonly offset: number; readonly loggedTo: number } | undefined;

  constructor(private readonly logs: Logs) {}

  /** Undefined if the AOF is off. */
  get value(): number | undefined {
    const { aof, backlog } = this.logs;
    if (aof.state === "off") return undefined;
    const { syncedTo } = aof;
    if (syncedTo >= aof.loggedTo) this.#offset = backlog.end;
    else if (this.#syncStart !== undefined && syncedTo >= this.#syncStart.loggedTo)
      this.#offset = this.#syncStart.offset;
    return this.#offset;
  }

  markSyncStart(): void {
    const { aof, backlog } = this.logs;
    this.#syncStart = { offset: backlog.end, loggedTo: aof.loggedTo };
  }

  /** Called after a full sync, which invalidates the recorded offsets. */
  reset(): void {
    this.#offset = 0;
    this.#syncStart = undefined;
  }
}
