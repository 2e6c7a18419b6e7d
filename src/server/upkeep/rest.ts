// A node that nobody asks for anything rests: its cron makes one round a second instead of `hz`. A round finds nothing to do then, but
// reads much memory to learn that, and a process may hold a hundred such nodes.
import type { CommandTable } from "../../commands/table.ts";
import type { Stats } from "../node/stats.ts";

/** More than rates have samples (see stats.ts): the last request has left them when the node rests. */
const QUIET_ROUNDS = 20;
/** What keeps links alive, and is no work. */
const KEEPALIVES = ["ping", "replconf"];
/** More within the period of a round is work, whatever it says: a flood of PINGs, publications, half a long request, a copy. */
const QUIET_BYTES = 256;

export class Rest {
  readonly #stats: Stats;
  readonly #keepaliveIds: readonly number[];
  /** As they were when a round was last due: bytes from and to clients and replicas, and commands other than keepalives. */
  #bytes = 0;
  #commands = 0;
  /** Of the last round, unix seconds. */
  #second = 0;
  #quietRounds = 0;

  constructor({ stats, table }: { readonly stats: Stats; readonly table: CommandTable }) {
    this.#stats = stats;
    this.#keepaliveIds = KEEPALIVES.flatMap((name) => table.named(name)?.id ?? []);
  }

  get isOn(): boolean {
    return this.#quietRounds >= QUIET_ROUNDS;
  }

  /**
   * To be asked whenever a round is due: whether it may be left out. The first of each second never is, for the access clock
   * counts seconds.
   * @param nowMs unix milliseconds
   */
  skipsRound(nowMs: number): boolean {
    this.#noteTraffic();
    const second = Math.floor(nowMs / 1000);
    if (this.isOn && second === this.#second) return true;
    this.#second = second;
    this.#quietRounds++;
    return false;
  }

  /** There is work: no round is left out for a while. */
  end(): void {
    this.#quietRounds = 0;
  }

  #noteTraffic(): void {
    const { totals, calls } = this.#stats;
    const bytes =
      totals.inputBytes + totals.outputBytes + totals.replicationInputBytes + totals.replicationOutputBytes;
    if (bytes === this.#bytes) return;
    let { commands } = totals;
    for (const id of this.#keepaliveIds) commands -= calls[id]!;
    if (commands !== this.#commands || bytes - this.#bytes > QUIET_BYTES) this.end();
    this.#bytes = bytes;
    this.#commands = commands;
  }
}
