// The replication backlog: the byte stream that is sent to replicas, addressed by replication offset. On a
// master, the backlog receives every propagated write command (a "record"), plus commands that exist only in
// the replication stream (PING, REPLCONF GETACK). On a replica, the backlog is a byte-for-byte copy of the
// master's stream, so offsets match on both nodes.
import { joinBytes } from "../base/copies.ts";
import { RecordStream } from "../log/record-stream.ts";
import { encodeRequest } from "../resp/encode.ts";

/** The commands that advance the offset without changing data. */
const CONTROL_COMMANDS = [encodeRequest(["PING"]), encodeRequest(["REPLCONF", "GETACK", "*"])];
/** Half a day of PINGs at the default period. */
const MAX_SEARCHED_BYTES = 65_536;

export class Backlog extends RecordStream {
  readonly audience = "replicas";
  /** True on a replica: the backlog contains the master's stream and accepts no local records. */
  isReplicating = false;
  readonly wantsMessages = true;
  /** No replica may resume before this offset, because the earlier bytes may select a database that it lacks. */
  resumableFrom = 0;

  get wantsRecords(): boolean {
    return !this.isReplicating && this.wanted;
  }

  override restart(offset: number): void {
    super.restart(offset);
    this.resumableFrom = 0;
  }

  /** Returns the last bytes from which a replica may resume, at most `maxBytes`. */
  tail(maxBytes: number): Uint8Array {
    const position = Math.max(this.start, this.resumableFrom, this.end - maxBytes);
    return joinBytes(this.peekAll({ name: "tail", position }));
  }

  /** Returns the offset before the PING and GETACK commands at the end of the stream. */
  findLastWrite(): number {
    const tail = this.tail(MAX_SEARCHED_BYTES);
    let length = tail.length;
    const isLast = (command: Uint8Array): boolean =>
      command.every((byte, i) => byte === tail[length - command.length + i]);
    for (let last = CONTROL_COMMANDS.find(isLast); last !== undefined; last = CONTROL_COMMANDS.find(isLast))
      length -= last.length;
    return this.end - tail.length + length;
  }
}
