// PSYNC negotiation: the master's choice between a partial resync and a full sync, and the replica's parsing
// of the reply.
import { toUnicode } from "../base/byte-text.ts";
import { type History, isOffset, isReplId } from "./history.ts";

/** The longest lease of REPLCONF WRITE-HOLD, which postpones writes until the same client sends PSYNC. */
export const MAX_HOLD_LEASE_MS = 2000;
/** The error reply to PSYNC after which a backup asks for a longer lease. */
export const HOLD_LEASE_EXPIRED = "TRYAGAIN the lease of the write hold has expired";

export interface PsyncRequest {
  /** The replica's replication ID; `?` if it has none. */
  readonly replId: string;
  /** The first byte that the replica lacks. PSYNC offsets start at 1. */
  readonly offset: number;
}

export type PsyncAnswer =
  /** `position` is the backlog offset from which the replica is served. */
  | { readonly type: "partial"; readonly position: number }
  /** `reason` is only logged, never sent to the replica. */
  | { readonly type: "full"; readonly reason: string };

/**
 * Decides how to answer a PSYNC. A partial resync requires both:
 * 1. The requested ID is the current replication ID, or it is a previous ID and the requested offset does
 *    not exceed the offset at which that ID ended.
 * 2. The backlog still contains every byte from the requested offset on.
 * @param kept first and last backlog offset at which a replica can start; undefined if there is no backlog
 */
export function answerPsync(
  request: PsyncRequest,
  history: Readonly<History>,
  kept: { readonly start: number; readonly end: number } | undefined,
): PsyncAnswer {
  const id = request.replId.toLowerCase();
  if (id !== history.replId) {
    if (id === "?") return full("the replica has no replication ID to resume from");
    const previous = history.previousIds.find(({ replId }) => replId === id);
    if (previous === undefined)
      return full(
        `Replication ID mismatch (the replica asked for ${toUnicode(request.replId)}, this server has ${history.replId} and ${history.replId2})`,
      );
    if (request.offset > previous.lastOffset)
      return full(
        `requested offset ${request.offset} is past ${previous.lastOffset}, the last offset of the previous replication ID`,
      );
  }
  if (kept === undefined) return full("lack of backlog (this server has no replication backlog)");
  const position = request.offset - 1;
  if (!(position >= kept.start && position <= kept.end)) {
    return full(
      `lack of backlog (requested offset ${request.offset}, available ${kept.start + 1} to ${kept.end + 1})`,
    );
  }
  return { type: "partial", position };
}

function full(reason: string): PsyncAnswer {
  return { type: "full", reason };
}

/** The master's reply to PSYNC, as parsed by the replica. */
export type PsyncReply =
  | { readonly type: "full"; readonly replId: string; readonly offset: number }
  /** `replId` is the master's current replication ID; undefined if it is unchanged. */
  | { readonly type: "partial"; readonly replId: string | undefined }
  /** A temporary error: a later attempt may succeed. */
  | { readonly type: "retryLater" }
  /** The master does not support PSYNC. */
  | { readonly type: "unknown" }
  | { readonly type: "invalid" };

/**
 * Parses the master's reply to PSYNC.
 * @param hasData true if the replica has a replication ID and offset to resume from
 */
export function parsePsyncReply(line: string, hasData: boolean): PsyncReply {
  const [word, replId, offset = ""] = line.split(" ");
  if (word === "+FULLRESYNC") {
    const isValid = isReplId(replId ?? "") && /^\d+$/.test(offset) && isOffset(Number(offset));
    return isValid ? { type: "full", replId: replId ?? "", offset: Number(offset) } : { type: "invalid" };
  }
  if (word === "+CONTINUE") {
    // Validate a new ID, because sub-replicas will use it in their own PSYNC requests.
    const isValid = hasData && (replId === undefined || isReplId(replId));
    return isValid ? { type: "partial", replId } : { type: "invalid" };
  }
  if (!line.startsWith("-")) return { type: "invalid" };
  // Errors such as BUSY and LOADING are temporary. They must not cause the fallback to SYNC, after which the
  // replica would have no offset to acknowledge for as long as the link lasts.
  return { type: line.startsWith("-ERR") ? "unknown" : "retryLater" };
}
