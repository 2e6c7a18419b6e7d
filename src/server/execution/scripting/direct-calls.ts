// Lets a script call engine commands directly (assembly/calls), where `ScriptCalls` would find nothing to do but count and
// log them. This class states the conditions for the engine, and afterwards counts and logs the calls in its call log.
//
// The host must close direct calls before it changes any of their conditions, runs a command or uses the log.
import {
  CALL_CHANGES,
  CALL_ENTRY_BYTES,
  CALL_ID,
  CALL_RECORD_END,
  CALL_RECORD_START,
  CALL_SLOT,
  CALLS_BY_PATTERN,
  CALLS_CLOSED,
  CALLS_OPEN,
  CALLS_UNFINISHED,
  MAX_CALL_PATTERN_BYTES,
  MAX_DIRECT_REPLY_BYTES,
  NO_SLOT,
  STATE_CALL_COUNT,
  STATE_CALL_GATES,
  STATE_CALL_LOGGED,
  STATE_CALL_MODE,
  STATE_CALL_PATTERNS,
  STATE_CALL_REPLY_BYTES,
  STATE_CALL_SLOT,
  TRIMS_AFTER_ADDING,
  TRIMS_NEVER,
  TRIMS_ONLY,
} from "../../../../assembly/abi.ts";
import { READ_WRITE } from "../../../acl/pattern-set.ts";
import type { Selector } from "../../../acl/selector.ts";
import { bytesOf } from "../../../base/byte-text.ts";
import { flagBit } from "../../../commands/flags.ts";
import type { Row } from "../../../commands/table.ts";
import { NEEDS_EVICTION, NEEDS_MEMORY, NEEDS_PREPARATION } from "../../base/gates.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { CommandRunner } from "../command-runner.ts";
import type { CommandObserver } from "../observer.ts";
import type { Parts } from "../parts.ts";
import type { Router } from "../router.ts";

const MODE = STATE_CALL_MODE >> 2;
const COUNT = STATE_CALL_COUNT >> 2;

/** A script checks the memory once, when it begins. The engine recognizes a trim that needs a preparation. */
const IGNORED_GATES = NEEDS_MEMORY | NEEDS_EVICTION | NEEDS_PREPARATION;
/** `ScriptCalls` has checks of its own for commands with these flags. */
const CHECKED_FLAGS = flagBit.noscript | flagBit.admin | flagBit.blocking | flagBit.module | flagBit.pubsub;

export interface DirectCallParts extends Parts<"changes" | "gates" | "keys" | "memory" | "table"> {
  readonly observer: CommandObserver;
  readonly router: Router;
}

export class DirectCalls {
  /** By command id, 1 if the command runs in the engine and its keys have fixed positions. */
  readonly #isEligible: Uint8Array;
  /** The index of the call log in `memory.u32`. */
  readonly #callLog: number;
  /** The permissions to which the engine's commands and key patterns belong. Undefined for an unrestricted user. */
  #selector: Selector | undefined;

  constructor(
    private readonly parts: DirectCallParts,
    private readonly runner: CommandRunner,
  ) {
    this.#isEligible = Uint8Array.from(parts.table.rows, (row) => (this.#canRunDirectly(row) ? 1 : 0));
    this.#callLog = parts.memory.wasm.directCallLog() >>> 2;
  }

  #canRunDirectly({ id, command, container }: Row): boolean {
    const { flags, firstKey, hasPlainKeys } = this.parts.table;
    if (!this.runner.isInEngine(id) || container !== undefined || (flags[id]! & CHECKED_FLAGS) !== 0)
      return false;
    const hasOtherPreparation = command.preparation !== undefined && trimsOf(command) === TRIMS_NEVER;
    return (
      hasPlainKeys[id] === 1 && firstKey[id]! > 0 && command.databases === undefined && !hasOtherPreparation
    );
  }

  /** True if the engine has run a command that the host must complete. */
  get isUnfinished(): boolean {
    return this.parts.memory.u32[MODE] === CALLS_UNFINISHED;
  }

  /**
   * Allows direct calls until `close`, unless something must see each call.
   * @param slot the slot of the script's keys, or of its pinned database
   * @param refusedGates the script may not run the commands that need these gates
   */
  open(client: ClientConnection, slot: number, refusedGates: number): void {
    const { changes, gates, keys, memory, observer, router } = this.parts;
    const { database, user } = client;
    if (!this.#isUnobserved(client) || slot === NO_SLOT || changes.plannedRecords !== undefined) return;
    const pinnedSlot = keys.pinned.slotOf(database);
    if ((pinnedSlot ?? slot) !== slot || !router.serves(database, slot)) return;
    const selector = user.isRestricted ? user.rules.selectors[0] : undefined;
    if (selector?.allowsDatabase(database) === false) return;
    if (selector !== this.#selector) this.#changePermissions(selector);
    this.runner.prepareClient(client);
    const { u32 } = memory;
    u32[MODE] = selector?.keys.allowsAll === false ? CALLS_BY_PATTERN : CALLS_OPEN;
    u32[STATE_CALL_GATES >> 2] = ((client.closedGates | gates.closed) & ~IGNORED_GATES) | refusedGates;
    u32[STATE_CALL_SLOT >> 2] =
      (router.bindsKeys && pinnedSlot === undefined) || client.sharding === "tag" ? slot : NO_SLOT;
    u32[STATE_CALL_LOGGED >> 2] = changes.isLogged ? 1 : 0;
    u32[STATE_CALL_REPLY_BYTES >> 2] = Math.max(0, Math.min(MAX_DIRECT_REPLY_BYTES, observer.largeBytes - 1));
  }

  #isUnobserved({ isMaster, replyProtocol, sharding, tracking }: ClientConnection): boolean {
    const { observer } = this.parts;
    if (isMaster || replyProtocol !== 2 || tracking !== undefined || sharding === "key") return false;
    return !observer.isTimingEachCall && !observer.hasMonitors && observer.hotKeys === undefined;
  }

  /** The engine gets the patterns that grant all access to a key, as far as they fit. */
  #changePermissions(selector: Selector | undefined): void {
    const { bytes, wasm } = this.parts.memory;
    this.#selector = selector;
    wasm.clearDirectCommands();
    let at = STATE_CALL_PATTERNS;
    for (const { text, access } of selector?.keys.patterns ?? []) {
      if (at + text.length + 2 > STATE_CALL_PATTERNS + MAX_CALL_PATTERN_BYTES) break;
      if (access !== READ_WRITE || text === "") continue;
      bytes[at] = text.length;
      bytes.set(bytesOf(text), at + 1);
      at += 1 + text.length;
    }
    bytes[at] = 0;
  }

  /** Allows later direct calls of the command in the argv table. Call it after `open`. */
  learn(id: number): void {
    const { gates, memory, table } = this.parts;
    if (this.#isEligible[id] === 0 || memory.u32[MODE] === CALLS_CLOSED) return;
    if (this.#selector !== undefined && this.#selector.commands.allowed[id] !== 1) return;
    memory.wasm.addDirectCommand(
      id,
      this.runner.functionIndexOf(id),
      gates.needs[id]!,
      this.runner.writeKindOf(id),
      table.arity[id]!,
      table.firstKey[id]!,
      table.lastKey[id]!,
      table.keyStep[id]!,
      trimsOf(table.rows[id]!.command),
    );
  }

  /** Refuses further direct calls, and counts and logs the earlier ones. Returns true if any was a write command. */
  close(client: ClientConnection): boolean {
    const { changes, memory, table } = this.parts;
    const { u32 } = memory;
    const count = u32[COUNT]!;
    u32[MODE] = CALLS_CLOSED;
    if (count === 0) return false;
    u32[COUNT] = 0;
    let flags = 0;
    for (let i = 0, entry = this.#callLog; i < count; i++, entry += CALL_ENTRY_BYTES >> 2) {
      const id = u32[entry + (CALL_ID >> 2)]!;
      const start = u32[entry + (CALL_RECORD_START >> 2)]!;
      const end = u32[entry + (CALL_RECORD_END >> 2)]!;
      flags |= table.flags[id]!;
      this.runner.timer.addUntimed(id);
      changes.sinceSave += u32[entry + (CALL_CHANGES >> 2)]!;
      if (end > start) changes.logInPlace(client.database, u32[entry + (CALL_SLOT >> 2)]!, start, end);
    }
    changes.flush();
    client.traffic.commands += count;
    return (flags & flagBit.write) !== 0;
  }
}

function trimsOf({ preparation }: Row["command"]): number {
  if (preparation === "addAndTrim") return TRIMS_AFTER_ADDING;
  return preparation === "trim" ? TRIMS_ONLY : TRIMS_NEVER;
}
