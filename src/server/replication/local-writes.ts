// Detects the writes that a replica makes on its own: those of clients on a writable replica, and evictions.
// They are in the AOF but not in the master's stream, so the replication offset does not describe the AOF.
import type { RecordReader } from "../../log/mutation-log.ts";
import type { NodeRole } from "../base/role.ts";
import type { MasterStream } from "./master-stream.ts";
import type { ReplicationState } from "./state.ts";

interface LocalWritesParts {
  readonly role: NodeRole;
  readonly state: ReplicationState;
  readonly stream: MasterStream;
}

export class LocalWrites implements RecordReader {
  readonly bySlot = false;

  constructor(private readonly parts: LocalWritesParts) {}

  get wantsRecords(): boolean {
    const { role, state, stream } = this.parts;
    return role.isReplica && !stream.isApplying && !state.hasLocalWrites;
  }

  append(): void {
    const { state } = this.parts;
    state.hasLocalWrites = state.mayDifferFromStream = true;
  }

  beginUnit(): void {}

  endUnit(): void {}
}
