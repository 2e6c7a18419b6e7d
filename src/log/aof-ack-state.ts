// The AOF annotations with a cluster node's position, which the nodes of a shard compare after a restart:
//
//   #ACKS:text      the shard and the epoch (see position.ts); empty if none
//   #ACKED:offset   the replication offset that the preceding commands reach
//
// Both are in the same file as the commands, so they never describe data that a crash has lost. The
// offset is exact or too low. A node acknowledges a write only after the offset that follows it.
import { bytesOf } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";
import { encodeRequest } from "../resp/encode.ts";

export interface AckState {
  readonly text: string;
  readonly offset: number;
  /** The control records of unfinished slot exports. A new file repeats them, because a promoted node needs them. */
  readonly exports?: { readonly controlRecords: readonly string[] };
}

/** @param previous the last state in the same file, whose lines are not repeated */
export function ackStateLines(
  { text, offset, exports }: AckState,
  previous: AckState | undefined,
): Uint8Array {
  if (text === previous?.text) return bytesOf(offset === previous.offset ? "" : `#ACKED:${offset}\r\n`);
  const records = previous === undefined ? (exports?.controlRecords ?? []) : [];
  const lines = bytesOf(`#ACKS:${text}\r\n#ACKED:${offset}\r\n`);
  return joinBytes([...records.map((record) => encodeRequest(["ECHO", record])), lines]);
}

/** Finds the last state in one file. */
export class AckStateReader {
  last: AckState | undefined;
  #text: string | undefined;

  /**
   * @param annotation the text between `#` and the line feed
   * @param isInTransaction true if the preceding commands are dropped unless their EXEC follows
   */
  read(annotation: string, isInTransaction: boolean): void {
    const [, text, offset] = /^ACK(?:S:(.*)|ED:(\d{1,15}))\r$/.exec(annotation) ?? [];
    this.#text = text ?? this.#text;
    if (offset !== undefined && this.#text !== undefined && !isInTransaction)
      this.last = { text: this.#text, offset: Number(offset) };
  }
}
