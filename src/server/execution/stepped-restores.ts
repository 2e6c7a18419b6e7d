// Decodes large RESTORE payloads incrementally while other clients are served.
// - After admission, the client is blocked and its request is detached from the input buffer.
// - One step runs per event-loop iteration. If writes are propagated, the payload is first copied for the
//   log.
// - The value stays invisible until the request runs again, so admission, propagation and notifications work
//   as for any write. If the request is postponed at that point, decoding starts over.
import { conversionOf, expiryBeforeDecoding } from "../../commands/generic/dump.ts";
import type { Restores } from "../../commands/migration.ts";
import type { Memory } from "../../engine/memory.ts";
import type { SteppedRestore } from "../../engine/stepped-restore.ts";
import { monotonicUs } from "../../io/clock.ts";
import { afterReplies } from "../../io/output/write-batch.ts";
import { BLOCK_SIZE } from "../../log/spare-blocks.ts";
import type { Slice } from "../../resp/reply.ts";
import type { CopiedArgument } from "../writes/changes.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { RequestBlock } from "../connections/input.ts";
import type { Parts } from "./parts.ts";

/** Payloads up to this size are decoded at once, which takes a few milliseconds. */
const MAX_IMMEDIATE_BYTES = 262_144;
/** Bytes decoded between two clock readings. */
const CHUNK_BYTES = 16_384;
const STEP_US = 1000;

interface SteppedRestoresParts extends Parts<"memory" | "args" | "keys" | "rdb" | "changes"> {
  /** Runs the requests in the client's input. */
  runRequests(client: ClientConnection): void;
}

interface Pending {
  readonly client: ClientConnection;
  readonly detached: RequestBlock;
  readonly restore: SteppedRestore;
  readonly payload: PayloadCopy;
}

/** An incremental copy of the payload for the mutation log. */
class PayloadCopy implements CopiedArgument {
  readonly blocks: Uint8Array[] = [];
  #copiedBytes = 0;

  constructor(
    private readonly memory: Memory,
    readonly ptr: number,
    readonly length: number,
  ) {}

  get isComplete(): boolean {
    return this.#copiedBytes === this.length;
  }

  copyNextBlock(): void {
    const length = Math.min(BLOCK_SIZE, this.length - this.#copiedBytes);
    this.blocks.push(this.memory.copy({ ptr: this.ptr + this.#copiedBytes, length }));
    this.#copiedBytes += length;
  }
}

export class SteppedRestores implements Restores {
  /** A round-robin queue. */
  readonly #pending: Pending[] = [];
  /** The restore whose request is running again. */
  #running: Pending | undefined;
  #isScheduled = false;

  constructor(private readonly parts: SteppedRestoresParts) {}

  /** Blocks the client and returns true if the current RESTORE is to be decoded incrementally. */
  begin(client: ClientConnection): boolean {
    const { args, keys, rdb, memory, changes } = this.parts;
    if (client.transaction !== undefined || this.#running?.client === client) return false;
    if (args.length(3) <= MAX_IMMEDIATE_BYTES || !client.decoder.multibulk) return false;
    const expireAtMs = expiryBeforeDecoding(args, keys, memory.nowMs);
    changes.handleEvents(); // the lookup may have expired the key
    if (expireAtMs === undefined) return false;
    const conversion = conversionOf(rdb, args);
    const from = client.decoder.start;
    const detached = client.detachRequest();
    if (detached === undefined) return false;
    // Detaching may have moved the request out of the shared arena.
    const relocate = ({ ptr, length }: Slice): Slice => ({ ptr: ptr - from + detached.from, length });
    const payload = relocate(args.at(3));
    const restore = rdb.beginRestore(relocate(args.at(1)), payload, expireAtMs, conversion);
    const copy = new PayloadCopy(memory, payload.ptr, payload.length);
    this.#pending.push({ client, detached, restore, payload: copy });
    this.#schedule();
    return true;
  }

  /** If memory ran out, the handler decodes the payload itself, because the node can make room for a handler. */
  take(): SteppedRestore | undefined {
    const restore = this.#running?.restore;
    return restore?.hasResult === true ? restore : undefined;
  }

  onClientClosed(client: ClientConnection): void {
    const at = this.#pending.findIndex((pending) => pending.client === client);
    if (at < 0) return;
    const [pending] = this.#pending.splice(at, 1) as [Pending];
    pending.restore.close();
    this.parts.memory.free(pending.detached.block);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#pending.length === 0) return;
    this.#isScheduled = true;
    afterReplies(() => {
      this.#isScheduled = false;
      this.#step();
      this.#schedule();
    });
  }

  #step(): void {
    const pending = this.#pending.shift();
    if (pending === undefined) return; // the client has disconnected
    const { restore, payload } = pending;
    const endUs = monotonicUs() + STEP_US;
    do {
      if (this.parts.changes.isLogged && !payload.isComplete) payload.copyNextBlock();
      else this.parts.memory.ceiling.whileAdding(() => restore.step(CHUNK_BYTES));
    } while (!restore.isDone && monotonicUs() < endUs);
    if (restore.isDone) this.#finish(pending);
    else this.#pending.push(pending);
  }

  #finish(pending: Pending): void {
    const { client, detached, restore, payload } = pending;
    const { changes } = this.parts;
    client.runDetached(detached, () => {
      this.#running = pending;
      changes.copiedArgument = payload.isComplete ? payload : undefined;
      this.parts.runRequests(client);
      changes.copiedArgument = undefined;
      this.#running = undefined;
      restore.close();
    });
  }
}
