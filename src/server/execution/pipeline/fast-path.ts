// Admits consecutive requests of the lookahead together, and runs them in one engine call (assembly/pipeline). They may
// be any engine commands whose keys have fixed positions.
//
// The fast path replaces the request processor only where that would find nothing to do. The engine stops at the first
// request that fails, raises an event or reaches a limit, and the command runner completes that request as usual.
import {
  AHEAD_ARGC,
  AHEAD_ARGV,
  AHEAD_KEY,
  AHEAD_LOG_RECORD,
  AHEAD_SLOT,
  AHEAD_STATUS,
  MAX_LOOKAHEAD,
  MAX_LOOKAHEAD_ARGUMENTS,
  STATE_LAST_REPLY_AT,
  STATE_MAX_REPLY_BYTES,
  STATE_MAX_USED_BYTES,
} from "../../../../assembly/abi.ts";
import { RECORDED } from "../../../../assembly/status.ts";
import { chosenEngine } from "../../../engine/binary.ts";
import type { Decoder } from "../../../resp/decoder.ts";
import { NEEDS_EVICTION, NEEDS_MEMORY, NEEDS_PREPARATION, PRE_RUN_GATES } from "../../base/gates.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { CommandRunner } from "../command-runner.ts";
import type { CommandObserver } from "../observer.ts";
import type { Parts } from "../parts.ts";
import { withPropagationCheck } from "../propagation-check.ts";
import { PRE_ROUTING_GATES } from "../request-processor.ts";
import type { Router } from "../router.ts";
import { type Lookahead, wordOf } from "./lookahead.ts";

/** The engine checks `maxmemory` after each request, so these gates may be closed. */
const MEMORY_GATES = NEEDS_MEMORY | NEEDS_EVICTION;
/** The gates that apply to the master's stream. */
const STREAM_GATES = PRE_ROUTING_GATES | PRE_RUN_GATES;
/** The first bytes of ACKED and DELREF in lower case, as little-endian words. */
const ACKE = 0x656b6361;
const DELR = 0x726c6564;

interface FastPathParts extends Parts<
  "acl" | "changes" | "conditions" | "eviction" | "gates" | "memory" | "output" | "replies" | "table"
> {
  readonly lookahead: Lookahead;
  readonly observer: CommandObserver;
  readonly router: Router;
}

export class FastPath {
  /** XADD, which needs a preparation only if it trims under a policy. */
  readonly #xaddId: number;
  /** The most requests to admit. If the engine stops early, as with keyspace events, their admission is wasted. */
  #limit = MAX_LOOKAHEAD;

  /** By command id, the numbers of arguments with which a request may take the fast path. */
  readonly #minCounts: Uint8Array;
  readonly #maxCounts: Uint8Array;
  /** By command id, the number of arguments up to which a request has a single key. */
  readonly #soleKeyCounts: Uint8Array;

  constructor(
    private readonly parts: FastPathParts,
    runner: CommandRunner,
  ) {
    const { table } = parts;
    this.#xaddId = table.idOf("xadd");
    this.#minCounts = Uint8Array.from(table.arity, Math.abs);
    this.#maxCounts = this.#minCounts.map((count, id) => {
      const hasKeyRange = table.hasPlainKeys[id] === 1 && table.firstKey[id] === 1 && count > 1;
      if (!runner.isInEngine(id) || (table.onlyKey[id] === 0 && !hasKeyRange)) return 0;
      return table.arity[id]! < 0 ? MAX_LOOKAHEAD_ARGUMENTS : count;
    });
    this.#soleKeyCounts = table.onlyKey.map((at) => (at === 0 ? 2 : MAX_LOOKAHEAD_ARGUMENTS));
    if (chosenEngine() !== "debug") return;
    const lastId = (..._args: unknown[]): number => parts.lookahead.ids[parts.lookahead.next - 1]!;
    this.runAdmitted = withPropagationCheck(parts, this.runAdmitted.bind(this), lastId);
  }

  /** Runs the next requests of the lookahead, and moves the decoder to the last one. Returns false if it has run none. */
  run(client: ClientConnection, runner: CommandRunner): boolean {
    const { lookahead } = this.parts;
    const from = lookahead.next;
    if (!this.mayServe(lookahead.ids[from]!) || !this.isOpen(client, runner)) return false;
    const end = this.endOfMeasurement(runner, Math.min(lookahead.count, from + this.#limit));
    const to = this.admit(client, runner, from, end);
    if (to === from) return false;
    const count = this.runAdmitted(client, runner, client.decoder, to);
    this.#limit = from + count < to ? 2 * count : Math.min(2 * this.#limit, MAX_LOOKAHEAD);
    client.traffic.requests += count;
    client.lastCommand = lookahead.ids[from + count - 1]!;
    return true;
  }

  mayServe(id: number): boolean {
    return this.#maxCounts[id] !== 0;
  }

  /** Returns false if something must see each request, or if the client's state changes what a request does. */
  isOpen(
    { asking, isMaster, movedError, replyMode, tracking, transaction }: ClientConnection,
    { timer }: CommandRunner,
  ): boolean {
    const { memory, observer } = this.parts;
    if (transaction !== undefined || asking || replyMode !== (isMaster ? "off" : "on")) return false;
    if (movedError !== undefined) return false;
    if (isMaster && memory.ceiling.isNear) return false; // values may have to shrink between the requests
    if (tracking !== undefined || timer.samplesEachCall) return false;
    return !observer.isTimingEachCall && !observer.hasMonitors && observer.hotKeys === undefined;
  }

  /** Returns the index after the next requests that can share one measurement of the timer; at most `end`. */
  endOfMeasurement({ timer }: CommandRunner, end: number): number {
    const { lookahead } = this.parts;
    const { ids, next } = lookahead;
    let i = next + 1;
    if (timer.areQuick && timer.isQuick(ids[next]!, lookahead.sizeOf(next)))
      while (i < end && timer.isQuick(ids[i]!, lookahead.sizeOf(i))) i++;
    else while (i < end && ids[i] === ids[next]) i++;
    return i;
  }

  /**
   * Runs one or more of the next requests, up to index `to`, and returns their number.
   * @param source receives the position of the last one
   */
  runAdmitted(client: ClientConnection, runner: CommandRunner, source: Decoder, to: number): number {
    const { changes, lookahead, memory, replies } = this.parts;
    const { bounds, ids, next: from } = lookahead;
    const { isLogged } = changes;
    const firstReplyAt = replies.length;
    this.#setLimits(client, bounds[to]! - bounds[from]!);
    runner.timer.join(ids[from]!, lookahead.sizeOf(from));
    const last = runner.runStaged(client, from, to, isLogged);
    const { u32 } = memory;
    for (let i = from; i < last; i++) {
      runner.timer.add(ids[i + 1]!);
      changes.sinceSave += u32[wordOf(i, AHEAD_STATUS)]! & ~RECORDED;
    }
    if (isLogged) this.#log(client.database, from, last);
    client.traffic.commands += last - from;
    const lastReplyAt = memory.getU32(STATE_LAST_REPLY_AT);
    const replyAt = client.isMaster ? firstReplyAt : lastReplyAt;
    if (replyAt < lastReplyAt) replies.cut(replyAt, lastReplyAt - replyAt);
    lookahead.take(last, source);
    runner.complete(client, ids[last]!, source, u32[wordOf(last, AHEAD_STATUS)]! | 0, replyAt);
    return last + 1 - from;
  }

  #log(database: number, from: number, to: number): void {
    const { changes, lookahead, memory } = this.parts;
    for (let i = from; i < to; i++) {
      const status = memory.u32[wordOf(i, AHEAD_STATUS)]!;
      if (status === 0) continue;
      if (status < RECORDED) {
        changes.logInPlace(database, lookahead.slotOf(i), lookahead.bounds[i]!, lookahead.bounds[i + 1]!);
        continue;
      }
      const at = memory.u32[wordOf(i, AHEAD_LOG_RECORD)]!;
      changes.logInPlace(database, lookahead.slotOf(i), at, at + memory.unaligned.getUint32(at - 4, true));
      changes.flush(); // the next engine call overwrites this copy of the record
    }
  }

  /** Returns true if the client may run a command that has no arguments. */
  admitsKeyless(client: ClientConnection, id: number): boolean {
    const { user } = client;
    if (user.isRestricted && user.rules.selectors[0].commands.allowed[id] !== 1) return false;
    return (this.parts.gates.needs[id]! & this.#closedGatesOf(client)) === 0;
  }

  /** Admits the requests in [from, end), up to the first one that needs the request processor. Returns its index. */
  admit(client: ClientConnection, runner: CommandRunner, from: number, end: number): number {
    const { acl, gates, lookahead, memory, router } = this.parts;
    const { database, isMaster, user } = client;
    if (user.isRestricted && !user.rules.selectors[0].allowsDatabase(database)) return from;
    const { bytes, u32 } = memory;
    const { ids } = lookahead;
    const closed = this.#closedGatesOf(client);
    for (let i = from; i < end; i++) {
      const id = ids[i]!;
      const argc = u32[wordOf(i, AHEAD_ARGC)]!;
      if (argc < this.#minCounts[id]! || argc > this.#maxCounts[id]!) return i;
      const refused = gates.needs[id]! & closed;
      if (refused !== 0 && (refused !== NEEDS_PREPARATION || id !== this.#xaddId || this.#mayTrim(i)))
        return i;
      if (!isMaster && !router.serves(database, u32[wordOf(i, AHEAD_SLOT)]!)) return i;
      const key = u32[wordOf(i, AHEAD_KEY)]! >> 2;
      if (user.isRestricted && !acl.permissions.allowsSoleKey(user, id, bytes, u32[key]!, u32[key + 1]!))
        return i;
      if (argc > this.#soleKeyCounts[id]! && !this.#admitsOtherKeys(client, id, i)) return i;
      runner.stage(client, id, i);
    }
    return end;
  }

  /** Checks the slots and permissions of the keys after the first one, which is argument 1. */
  #admitsOtherKeys({ database, isMaster, user }: ClientConnection, id: number, index: number): boolean {
    const { acl, lookahead, memory, router, table } = this.parts;
    const needsOneSlot = router.bindsKeys && !isMaster && database === 0;
    if (!needsOneSlot && !user.isRestricted) return true;
    const { bytes, u32, wasm } = memory;
    const argv = u32[wordOf(index, AHEAD_ARGV)]! >> 2;
    const last = table.lastKey[id]! + (table.lastKey[id]! < 0 ? u32[wordOf(index, AHEAD_ARGC)]! : 0);
    for (let at = 1 + table.keyStep[id]!; at <= last; at += table.keyStep[id]!) {
      const ptr = u32[argv + at * 2]!;
      const length = u32[argv + at * 2 + 1]!;
      if (needsOneSlot && wasm.slotOf(ptr, length) !== lookahead.slotOf(index)) return false;
      if (user.isRestricted && !acl.permissions.allowsSoleKey(user, id, bytes, ptr, length)) return false;
    }
    return true;
  }

  #closedGatesOf(client: ClientConnection): number {
    const { eviction, gates, memory } = this.parts;
    const closed = client.closedGates | gates.closed;
    if (client.isMaster) return closed & STREAM_GATES;
    const hasRoom = (closed & MEMORY_GATES) === 0 || (!memory.ceiling.isNear && !eviction.isOverLimit);
    return hasRoom ? closed & ~MEMORY_GATES : closed;
  }

  /** Returns true if an argument after XADD's key begins like ACKED or DELREF. */
  #mayTrim(index: number): boolean {
    const { u32, unaligned } = this.parts.memory;
    const argv = u32[wordOf(index, AHEAD_ARGV)]! >> 2;
    for (let i = 2; i < u32[wordOf(index, AHEAD_ARGC)]!; i++) {
      const start =
        u32[argv + i * 2 + 1]! < 4 ? 0 : unaligned.getInt32(u32[argv + i * 2]!, true) | 0x20202020;
      if (start === ACKE || start === DELR) return true;
    }
    return false;
  }

  /** The engine must stop at a request that fills the reply arena, or that a command log may record for its size. */
  #setLimits({ isMaster }: ClientConnection, requestBytes: number): void {
    const { conditions, memory, observer, output, replies } = this.parts;
    const maxUnloggedBytes = replies.length + observer.largeBytes - requestBytes - 1;
    memory.setF64(STATE_MAX_REPLY_BYTES, Math.min(output.maxLength, maxUnloggedBytes));
    memory.setF64(STATE_MAX_USED_BYTES, (isMaster ? 0 : conditions.maxMemoryBytes.value) || Infinity);
  }
}
