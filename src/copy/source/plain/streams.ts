// Reads a stream with ordinary commands, and converts it to the commands that recreate it:
// 1. RESTORE of a "skeleton", which has the consumer groups and no entries. No other command recreates a group exactly.
// 2. XADD for each entry.
// 3. XSETID for the last ID and the counters.
import { RDB_TYPE_STREAM_5 } from "../../../../assembly/rdb/format.ts";
import { joinBytes } from "../../../base/copies.ts";
import { bulkOf, fieldOf, itemsOf } from "../../../client/replies.ts";
import { nowMs } from "../../../io/clock.ts";
import { keyText } from "../../../rdb/errors.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import type { KeySink } from "../../model.ts";
import { MAX_STEP_ELEMENTS, nextCount, type Steps, type ValueQueries } from "../live/elements.ts";
import { asOperatorError, type ValueDecoder } from "../values.ts";
import { inPieces, type Reading } from "./model.ts";
import { counterOf, encodeSkeleton, Group, idOf, idText } from "./stream-skeleton.ts";

const PRODUCERS_LOST =
  "A stream has idempotent producers (XADD IDMP). Ordinary commands cannot read their state, and verify ignores it.";
const RELEASE_ORDER_LOST =
  "A stream has entries that XNACK has released. Ordinary commands cannot read their order, so a copy redelivers them by ID.";

/** A reply to XINFO STREAM FULL. Servers before Redis 7.0 lack the counters. */
class StreamInfo {
  readonly groups: readonly Group[];
  readonly lastId: bigint;

  constructor(
    private readonly key: Uint8Array,
    private readonly reply: RawReply,
  ) {
    this.lastId = idOf(fieldOf(reply, "last-generated-id"));
    this.groups = itemsOf(fieldOf(reply, "groups")).map((info) => new Group(info));
  }

  /** Returns the first command, and reports what that command lacks. */
  restore(decoder: ValueDecoder, sink: KeySink): Uint8Array {
    const { key, groups } = this;
    if (Number(fieldOf(this.reply, "pids-tracked")) > 0) sink.loss?.(PRODUCERS_LOST);
    if (groups.some(({ released }) => released.count > 1)) sink.loss?.(RELEASE_ORDER_LOST);
    try {
      const skeleton = encodeSkeleton(this.#added, groups);
      const payload = decoder.convert(key, RDB_TYPE_STREAM_5, [skeleton], decoder.streamVersion)!;
      return encodeRequest(["RESTORE", key, 0, payload]);
    } catch (error) {
      throw asOperatorError(error, `the consumer groups of key ${keyText(key)}`);
    }
  }

  /**
   * Returns the last command. No server accepts a deleted ID above the last ID, or a counter below the length.
   * @param length the number of entries that were read
   */
  setId(length: number): Uint8Array {
    const deletedId = idOf(fieldOf(this.reply, "max-deleted-entry-id") ?? "0-0");
    const deleted = idText(deletedId > this.lastId ? this.lastId : deletedId);
    const added = String(this.#added < length ? length : this.#added);
    const counters = ["ENTRIESADDED", added, "MAXDELETEDID", deleted];
    return encodeRequest(["XSETID", this.key, idText(this.lastId), ...counters]);
  }

  get #added(): bigint {
    return counterOf(fieldOf(this.reply, "entries-added") ?? fieldOf(this.reply, "length"));
  }
}

function entryRequests(key: Uint8Array, entries: readonly RawReply[]): Uint8Array {
  const xadd = ([id, fields]: readonly RawReply[]): Uint8Array =>
    encodeRequest(["XADD", key, bulkOf(id), ...itemsOf(fields).map(bulkOf)]);
  return joinBytes(entries.map(itemsOf).map(xadd));
}

/** Reads a small stream at one moment: yields one request, receives its reply, and returns a function that feeds a sink. */
export function* readStream(key: Uint8Array, decoder: ValueDecoder): Reading {
  const reply = yield ["XINFO", "STREAM", key, "FULL", "COUNT", 0];
  const info = new StreamInfo(key, reply);
  const entries = itemsOf(fieldOf(reply, "entries"));
  const rest = joinBytes([entryRequests(key, entries), info.setId(entries.length)]);
  return (source, sink) => inPieces("stream", [info.restore(decoder, sink), rest])(source, sink);
}

/**
 * Reads a large stream in steps, and yields the encoded commands. It leaves out the entries that are added meanwhile,
 * so it ends for a busy stream too.
 * @param clockOffsetMs the server's clock minus this machine's
 */
export async function* streamSteps(
  { key, ask }: ValueQueries,
  decoder: ValueDecoder,
  sink: KeySink,
  clockOffsetMs = 0,
): Steps {
  const info = new StreamInfo(key, await ask(["XINFO", "STREAM", key, "FULL", "COUNT", 1]));
  for (const group of info.groups)
    while (group.missingCount > 0 && group.lastPendingId < info.lastId) {
      const count = Math.min(group.missingCount, MAX_STEP_ELEMENTS);
      const range = [group.lastPendingId + 1n, info.lastId].map(idText);
      const rows = itemsOf(await ask(["XPENDING", key, group.name, ...range, count]));
      if (rows.length === 0) break;
      const serverNowMs = nowMs() + clockOffsetMs;
      // XPENDING returns idle times, and -1 for an entry that XNACK has released.
      for (const [id, consumer, idleMs, deliveries] of rows.map(itemsOf))
        group.addPending([id!, consumer!, idleMs === -1 ? 0 : serverNowMs - Number(idleMs), deliveries!]);
    }
  yield info.restore(decoder, sink);
  let length = 0;
  for (let [fromId, count] = [0n, 1]; fromId <= info.lastId;) {
    const entries = itemsOf(await ask(["XRANGE", key, idText(fromId), idText(info.lastId), "COUNT", count]));
    if (entries.length === 0) break;
    const requests = entryRequests(key, entries);
    length += entries.length;
    fromId = idOf(itemsOf(entries.at(-1))[0]) + 1n;
    count = nextCount(count, [requests]);
    yield requests;
  }
  yield info.setId(length);
}
