// The replication backlog: the byte stream that is sent to replicas, addressed by replication offset. On a
// master, the backlog receives every propagated write command (a "record"), plus commands that exist only in
// the replication stream (PING, REPLCONF GETACK). On a replica, the backlog is a byte-for-byte copy of the
// master's stream, so offsets match on both nodes.
import { RecordStream } from "../log/record-stream.ts";
import { joinBytes } from "../resp/copies.ts";

export class Backlog extends RecordStream {
  readonly audience = "replicas";
  /** True on a replica: the backlog contains the master's stream and accepts no local records. */
  isReplicating = false;
  readonly wantsMessages = true;

  get wantsRecords(): boolean {
    return !this.isReplicating && this.wanted;
  }

  /** Returns the last retained bytes, at most `maxBytes`. */
  tail(maxBytes: number): Uint8Array {
    return joinBytes(this.peekAll({ name: "tail", position: Math.max(this.start, this.end - maxBytes) }));
  }
}
