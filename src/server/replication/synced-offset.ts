// How much of the master's stream this replica has on disk, which WAITAOF at the master counts. The append-only file counts
// bytes of its own. So where both end is noted when a sync begins, and once the file is on disk up to there the stream is.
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

  /** Undefined = no append-only file is kept. */
  get value(): number | undefined {
    const { aof, backlog } = this.logs;
    if (aof.state === "off") return undefined;
    const { syncedTo } = aof;
    if (syncedTo >= aof.loggedTo) this.#offset = backlog.end;
    else if (this.#syncStart !== undefined && syncedTo >= this.#syncStart.loggedTo)
      this.#offset = this.#syncStart.offset;
    return this.#offset;
  }

  /** A sync begins. */
  markSyncStart(): void {
    const { aof, backlog } = this.logs;
    this.#syncStart = { offset: backlog.end, loggedTo: aof.loggedTo };
  }

  /** The offsets are those of another history now. */
  reset(): void {
    this.#offset = 0;
    this.#syncStart = undefined;
  }
}
