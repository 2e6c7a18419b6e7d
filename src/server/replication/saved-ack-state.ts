// Carries a node's list of in-sync replicas and its offset across a crash, in the AOF (log/aof-ack-state.ts) or
// the RDB file. replication/ack-text.ts has the format.
import { type AckState, MAX_ACK_TEXT_BYTES } from "../../log/aof-ack-state.ts";
import { formatAckText, parseAckText } from "../../replication/ack-text.ts";
import type { MasterStream } from "./master-stream.ts";
import type { SavedPosition } from "./saved-position.ts";
import type { ReplicationState } from "./state.ts";

interface SavedAckStateParts {
  readonly position: SavedPosition;
  readonly state: ReplicationState;
  readonly stream: MasterStream;
}

const NO_STATE: AckState = { text: "", offset: 0 };

export class SavedAckState {
  /** True once the offset belongs to the loaded data. */
  isRestored = false;
  /** The last text and the values that it depends on. It is needed for every write to the AOF. */
  #cached: { readonly inputs: readonly unknown[]; readonly text: string } | undefined;

  constructor(private readonly parts: SavedAckStateParts) {}

  /** Returns undefined while the offset does not match the data. */
  current(): AckState | undefined {
    const { position, state, stream } = this.parts;
    const { cluster, inSyncReplicas, isComplete } = state;
    if (!this.isRestored || stream.isApplying) return undefined;
    if (cluster === undefined || inSyncReplicas === undefined || !state.hasHistory) return NO_STATE;
    const view = cluster.state;
    const durabilityId = (isComplete ? view.durabilityId : undefined) ?? "-";
    const inputs = [inSyncReplicas, durabilityId, view.shardMasterOf(view.myself)?.shardId];
    if (this.#cached?.inputs.every((input, i) => input === inputs[i]) !== true) {
      const text = formatAckText({ shardId: view.shardIdOf(view.myself), durabilityId, inSyncReplicas });
      this.#cached = { inputs, text: text.length <= MAX_ACK_TEXT_BYTES ? text : "" };
    }
    return { text: this.#cached.text, offset: position.offset, exports: state.exports };
  }

  /**
   * Adopts the list of the loaded files. Returns false if there is none, or if it does not apply.
   * @param isFromAof false for a snapshot, which lacks the later writes
   */
  restore(text: string | undefined, isFromAof: boolean): boolean {
    const { state } = this.parts;
    const view = state.cluster?.state;
    if (text === undefined || view === undefined || view.options.writeAcks === 0) return false;
    const saved = parseAckText(text);
    if (saved === undefined || saved.shardId !== view.shardIdOf(view.myself)) return false;
    state.adoptSet(saved.inSyncReplicas, isFromAof && saved.durabilityId === view.durabilityId);
    return true;
  }
}
