// The fast path for pipelines. A series is up to 16 consecutive requests of one engine command with a single key, such
// as GET or HSET. They are admitted together, and the engine parses and runs them (assembly/series).
//
// A series replaces the request processor only where that would do nothing but route. It ends at the first request
// that fails, raises an event or reaches a limit, and the command runner completes that request as usual.
import {
  RECORDED,
  SERIES_END,
  SERIES_RECORD_BYTES,
  SERIES_REPLY_AT,
  SERIES_SLOT,
  SERIES_STATUS,
  STATE_SERIES,
  STATE_SERIES_MAX_REPLY_BYTES,
  STATE_SERIES_MAX_USED_BYTES,
} from "../../../assembly/abi.ts";
import { UNKNOWN } from "../../commands/table.ts";
import { NEEDS_EVICTION, NEEDS_MEMORY, NEEDS_PREPARATION } from "../base/gates.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { CommandRunner } from "./command-runner.ts";
import type { CommandObserver } from "./observer.ts";
import type { Router } from "./router.ts";
import type { Parts } from "./parts.ts";

/** The engine checks `maxmemory` after each request, so these gates may be closed. */
const MEMORY_GATES = NEEDS_MEMORY | NEEDS_EVICTION;

/** Returns the index in `memory.u32` of a field in the record of a request. */
const wordOf = (index: number, field: number): number =>
  (STATE_SERIES + index * SERIES_RECORD_BYTES + field) >> 2;

interface SeriesParts extends Parts<
  "changes" | "conditions" | "eviction" | "gates" | "memory" | "output" | "replies" | "table" | "tracking"
> {
  readonly observer: CommandObserver;
  readonly router: Router;
}

export class Series {
  /** Address after the last request that `scan` has found. The keys up to there are prefetched. */
  end = 0;
  #id = UNKNOWN;
  #count = 0;

  /** The scan excludes the requests of this command that may need a preparation. */
  readonly #addAndTrimId: number;

  constructor(private readonly parts: SeriesParts) {
    this.#addAndTrimId = parts.table.rows.findIndex(({ command }) => command.preparation === "addAndTrim");
  }

  /** Returns true if a series begins with the request that was just decoded. The caller must then call `run`. */
  scan(client: ClientConnection, runner: CommandRunner): boolean {
    const { memory, router } = this.parts;
    const { decoder, input } = client;
    if (!decoder.multibulk || !isPlain(client) || this.#isObserved(runner)) return false;
    const id = runner.prepareRequest(client, decoder.argc);
    if (id === UNKNOWN || !runner.isInEngine(id) || !this.#isAdmitted(client, id)) return false;
    const found = memory.wasm.scanSeries(decoder.start, input.end, id === this.#addAndTrimId ? 1 : 0);
    const { u32 } = memory;
    let count = 0;
    while (count < found && router.serves(u32[wordOf(count, SERIES_SLOT)]!)) count++;
    if (count === 0) return false;
    this.#id = id;
    this.#count = count;
    this.end = u32[wordOf(found - 1, SERIES_END)]!;
    return true;
  }

  /** Runs one or more requests of the series, moves the decoder to the last one, and returns their number. */
  run(client: ClientConnection, runner: CommandRunner): number {
    const { changes, memory } = this.parts;
    const { database, decoder } = client;
    const { isLogged } = changes;
    const id = (client.lastCommand = this.#id);
    this.#setLimits(decoder.start);
    const last = runner.runSeries(client, id, this.#count, isLogged) - 1;
    const { u32 } = memory;
    const lastStatus = u32[wordOf(last, SERIES_STATUS)]! | 0;
    const lastReplyAt = u32[wordOf(last, SERIES_REPLY_AT)]!;
    decoder.at = u32[wordOf(last, SERIES_END)]!;
    for (let i = 0; i < last; i++) {
      const changeCount = u32[wordOf(i, SERIES_STATUS)]! & ~RECORDED;
      const end = u32[wordOf(i, SERIES_END)]!;
      changes.sinceSave += changeCount;
      if (isLogged && changeCount > 0)
        changes.logInPlace(database, u32[wordOf(i, SERIES_SLOT)]!, decoder.start, end);
      decoder.start = end;
    }
    client.traffic.commands += last;
    runner.complete(client, id, decoder, lastStatus, lastReplyAt);
    return last + 1;
  }

  /** True if something must see each request. */
  #isObserved({ timer }: CommandRunner): boolean {
    const { observer, tracking } = this.parts;
    if (tracking.isActive || timer.samplesEachCall) return true;
    return observer.isTimingEachCall || observer.hasMonitors || observer.hotKeys !== undefined;
  }

  #isAdmitted(client: ClientConnection, id: number): boolean {
    const { eviction, gates, memory, table } = this.parts;
    if (table.onlyKey[id] !== 1 || !table.acceptsCount(id, client.decoder.argc)) return false;
    const needs = gates.needs[id]! & ~(id === this.#addAndTrimId ? NEEDS_PREPARATION : 0);
    const closed = needs & (client.closedGates | gates.closed);
    return (
      closed === 0 || ((closed & ~MEMORY_GATES) === 0 && !memory.ceiling.isNear && !eviction.isOverLimit)
    );
  }

  /** The series must end at a request that fills the reply arena, or that a command log may record for its size. */
  #setLimits(start: number): void {
    const { conditions, memory, observer, output, replies } = this.parts;
    const maxUnloggedBytes = replies.length + observer.largeBytes - (this.end - start) - 1;
    memory.setF64(STATE_SERIES_MAX_REPLY_BYTES, Math.min(output.maxLength, maxUnloggedBytes));
    memory.setF64(STATE_SERIES_MAX_USED_BYTES, conditions.maxMemoryBytes.value || Infinity);
  }
}

function isPlain({ asking, isMaster, replyMode, transaction, user }: ClientConnection): boolean {
  return transaction === undefined && replyMode === "on" && !asking && !isMaster && !user.isRestricted;
}
