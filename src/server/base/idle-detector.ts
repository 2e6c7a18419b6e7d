// Detects that a node is idle, so that its cron can run once per second. An idle run has no work but reads
// much memory, and one process may contain a hundred nodes.
import type { CommandTable } from "../../commands/table.ts";
import type { Stats } from "./stats.ts";

/** A node is idle after this long without work. */
const QUIET_MS = 2000;
/** These commands do not count as work. */
const KEEPALIVES = ["ping", "replconf"];
/**
 * More traffic per update counts as work even without a command: messages, a partial request, a full sync.
 */
const QUIET_BYTES = 256;

export class IdleDetector {
  readonly #stats: Stats;
  readonly #keepaliveIds: readonly number[];
  /** Totals at the last update: client and replication traffic, and commands other than keepalives. */
  #bytes = 0;
  #commands = 0;
  /** Undefined if there was work since the last update. */
  #quietSinceMs: number | undefined;
  #isIdle = false;
  #hasWorked = true;

  constructor(stats: Stats, table: CommandTable) {
    this.#stats = stats;
    this.#keepaliveIds = KEEPALIVES.flatMap((name) => table.named(name)?.id ?? []); // Sentinel lacks one
  }

  get isIdle(): boolean {
    return this.#isIdle;
  }

  update(nowMs: number): void {
    this.#checkTraffic();
    this.#quietSinceMs ??= nowMs;
    this.#isIdle = nowMs - this.#quietSinceMs >= QUIET_MS;
  }

  /** Returns true if there was work since the last call. */
  takeHasWorked(): boolean {
    const hasWorked = this.#hasWorked;
    this.#hasWorked = false;
    return hasWorked;
  }

  noteWork(): void {
    this.#hasWorked = true;
    this.stayAwake();
  }

  stayAwake(): void {
    this.#quietSinceMs = undefined;
    this.#isIdle = false;
  }

  #checkTraffic(): void {
    const { totals, calls } = this.#stats;
    const bytes =
      totals.inputBytes + totals.outputBytes + totals.replicationInputBytes + totals.replicationOutputBytes;
    if (bytes === this.#bytes) return;
    let { commands } = totals;
    for (const id of this.#keepaliveIds) commands -= calls[id]!;
    if (commands !== this.#commands || bytes - this.#bytes > QUIET_BYTES) this.noteWork();
    this.#bytes = bytes;
    this.#commands = commands;
  }
}
