// Whether a node is idle. Its cron makes one round a second then, instead of `hz`: a round would find nothing to do, but reads much
// memory to learn that, and a process may hold a hundred such nodes.
import type { CommandTable } from "../../commands/table.ts";
import type { Stats } from "./stats.ts";

/** A node is idle once it has had no work for so long. */
const QUIET_MS = 2000;
/** Commands that keep links alive are no work. */
const KEEPALIVES = ["ping", "replconf"];
/** More bytes than this between two looks are work, even without a command: publications, half a long request, a copy. */
const QUIET_BYTES = 256;

export class IdleDetector {
  readonly #stats: Stats;
  readonly #keepaliveIds: readonly number[];
  /** As they were at the last look: bytes from and to clients and replicas, and commands other than keepalives. */
  #bytes = 0;
  #commands = 0;
  /** Undefined = there was work since the last look. */
  #quietSinceMs: number | undefined;
  #isIdle = false;

  constructor({ stats, table }: { readonly stats: Stats; readonly table: CommandTable }) {
    this.#stats = stats;
    this.#keepaliveIds = KEEPALIVES.flatMap((name) => table.named(name)?.id ?? []); // a sentinel lacks one
  }

  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** Takes the traffic since the last look into account. @param nowMs unix milliseconds */
  update(nowMs: number): void {
    this.#checkTraffic();
    this.#quietSinceMs ??= nowMs;
    this.#isIdle = nowMs - this.#quietSinceMs >= QUIET_MS;
  }

  noteWork(): void {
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
