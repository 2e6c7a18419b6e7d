// Applies the changes of one shard to the target, one batch at a time.
//
// A command is replayed if the target has its inputs as the source had them. In every other case, the keys that it
// wrote are recopied from the source: for a command that spans slots, an error reply, or an input that may have
// expired on the target. A recopied key is ahead of the stream, so its commands up to that point are skipped.
import { joinBytes } from "../../../base/copies.ts";
import { EXEC, MULTI } from "../../../log/record-stream.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { ID_TOO_SMALL, IDMP_NO_ENTRY } from "../../../resp/stream-errors.ts";
import type { ReplyValue } from "../../../resp/reply-reader.ts";
import type { TargetWriter } from "../../target/writer.ts";
import type { Databases } from "../databases.ts";
import type { FollowOptions } from "../model.ts";
import type { Change, Replay, Unit } from "./changes.ts";
import { DivergedKeys } from "./diverged-keys.ts";
import type { ExpiryFilter } from "./expiry-filter.ts";
import type { OverwrittenKeys } from "./overwritten-keys.ts";

/** Covers the drift of the clocks, and hash fields that a master still changes just after their expiry. */
const CLOCK_MARGIN_MS = 2000;

export interface ApplierParts extends Pick<FollowOptions, "shift"> {
  readonly writer: Pick<TargetWriter, "send" | "flushed" | "clock">;
  readonly databases: Databases;
  readonly expiries: ExpiryFilter;
  readonly overwritten: OverwrittenKeys;
}

interface Sent {
  readonly replay: Replay;
  readonly offset: number;
  reply?: ReplyValue;
}

/** TS.MADD reports the failure of a sample inside its reply. */
const hasError = (reply: ReplyValue | undefined): boolean =>
  reply instanceof ReplyError || (Array.isArray(reply) && reply.some((item) => item instanceof ReplyError));

/**
 * A slotmesh master propagates a producer's retry with the ID of the original entry, so the target rejects the XADD. It
 * also rejects the XIDMPRECORD if the entry has been deleted or trimmed since.
 */
const isRejectedRetry = (sent: Sent, previous: Sent | undefined): boolean =>
  isRejectedWith(sent, ID_TOO_SMALL) ||
  (isRejectedWith(sent, IDMP_NO_ENTRY) && previous !== undefined && isRejectedWith(previous, ID_TOO_SMALL));

const isRejectedWith = ({ replay, reply }: Sent, error: ReplyError): boolean =>
  replay.effect === "idempotent" && reply instanceof ReplyError && reply.message === error.message;

export class Applier {
  readonly diverged = new DivergedKeys();
  /** Counts the changes, except the source's deletions of keys and fields that have expired. */
  writes = 0;

  constructor(private readonly parts: ApplierParts) {}

  /**
   * Resolves when the target has replied. `diverged.stale` then lists the keys to recopy.
   * @param sinceMs the earliest time at which the source can have run the commands
   */
  async apply(units: readonly Unit[], sinceMs: number): Promise<void> {
    const { writer, expiries } = this.parts;
    const sent: Sent[] = [];
    for (const { changes, endOffset } of units) {
      if (this.#isAtomic(changes, endOffset)) this.#sendAtomically(changes, endOffset, sent);
      else for (const change of changes) this.#applyOne(change, endOffset, sinceMs, sent);
    }
    if (sent.length === 0) return;
    await writer.flushed();
    const mayHaveExpired = this.#expiryTest(sinceMs);
    // In order, so that a wrong result makes the results of later commands stale too.
    for (const [i, entry] of sent.entries()) {
      const { replay, offset, reply } = entry;
      const { database, inputs, outputs, effect } = replay;
      const isDoubtful = (key: Uint8Array): boolean =>
        this.diverged.has(database, key, offset) ||
        (effect === "transfer" ? expiries.mayExpire(key) : mayHaveExpired(key));
      const hasFailed = hasError(reply) && !isRejectedRetry(entry, sent[i - 1]);
      // A removal has the right result even if the target has expired a part of its input.
      if (hasFailed || (effect !== "removal" && inputs.some(isDoubtful))) this.#markStale(replay, offset);
      for (const atMs of replay.expiries) for (const key of outputs) expiries.add(key, atMs);
      // A target whose clock is behind still has the key or field that the source has expired.
      if (effect !== "removal" || (reply !== 0 && !outputs.every(mayHaveExpired))) this.writes++;
    }
  }

  #applyOne(change: Change, offset: number, sinceMs: number, sent: Sent[]): void {
    if (change.type === "replay" && this.#canReplay(change, offset)) {
      const entry: Sent = { replay: change, offset };
      sent.push(entry);
      for (const key of change.outputs) this.parts.overwritten.add(change.database, key);
      return this.#send(change, change.request, 1, ([reply]) => (entry.reply = reply!));
    }
    if (change.type === "replay") this.#markStale(change, offset);
    if (change.type === "recopy")
      for (const { database, key } of change.keys) this.diverged.markStale(database, key, offset);
    const isRemoval = change.type === "replay" && change.effect === "removal";
    if (!isRemoval || !change.outputs.every(this.#expiryTest(sinceMs))) this.writes++;
  }

  /** Returns a predicate for the keys that may have an expiry time between `sinceMs` and now. */
  #expiryTest(sinceMs: number): (key: Uint8Array) => boolean {
    const { expiries, writer, shift } = this.parts;
    const latestMs = writer.clock.latestMs - (shift?.leastMs ?? 0); // the filter has the source's times
    const [fromMs, toMs] = [sinceMs - CLOCK_MARGIN_MS, latestMs + CLOCK_MARGIN_MS];
    return (key) => expiries.mayExpireBetween(key, fromMs, toMs);
  }

  #isAtomic(changes: readonly Change[], offset: number): changes is readonly Replay[] {
    const [first] = changes;
    if (changes.length < 2 || first?.type !== "replay") return false;
    return changes.every(
      (each) =>
        each.type === "replay" &&
        each.slot === first.slot &&
        each.database === first.database &&
        this.#canReplay(each, offset),
    );
  }

  #sendAtomically(replays: readonly Replay[], offset: number, sent: Sent[]): void {
    const entries = replays.map((replay): Sent => ({ replay, offset }));
    for (const entry of entries) sent.push(entry);
    const requests = joinBytes([MULTI, ...replays.map(({ request }) => request), EXEC]);
    this.#send(replays[0]!, requests, replays.length + 2, (replies) => {
      const results = replies.at(-1);
      for (const [i, entry] of entries.entries())
        entry.reply = Array.isArray(results) ? results[i] : new ReplyError("EXECABORT");
    });
  }

  #send(
    { database, slot }: Replay,
    requests: Uint8Array,
    count: number,
    onReplies: (replies: readonly ReplyValue[]) => void,
  ): void {
    this.parts.writer.send(this.parts.databases.targetOf(database), slot, requests, count, onReplies);
  }

  #canReplay({ database, inputs, outputs }: Replay, offset: number): boolean {
    // A command without inputs, such as a plain SET or DEL, overwrites whatever the target has.
    const isInStep = (key: Uint8Array): boolean =>
      !this.diverged.has(database, key, offset) &&
      (inputs.length === 0 || this.parts.overwritten.recall(database, key));
    return inputs.every(isInStep) && outputs.every(isInStep);
  }

  #markStale({ database, outputs }: Replay, offset: number): void {
    for (const key of outputs) this.diverged.markStale(database, key, offset);
  }
}
