// Carries a node's position across a restart, in the AOF (log/aof-ack-state.ts) or the RDB file.
import type { AckState } from "../../log/aof-ack-state.ts";
import { formatSavedEpoch, NO_EPOCH, parseSavedEpoch } from "../../log/position.ts";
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
    const { cluster, epoch } = state;
    if (!this.isRestored || stream.isApplying) return undefined;
    if (cluster === undefined || epoch === NO_EPOCH || !state.hasHistory) return NO_STATE;
    const view = cluster.state;
    const master = view.shardMasterOf(view.myself);
    const inputs = [epoch, master, master?.shardId];
    if (this.#cached?.inputs.every((input, i) => input === inputs[i]) !== true)
      this.#cached = { inputs, text: formatSavedEpoch({ shardId: view.shardIdOf(view.myself), epoch }) };
    return { text: this.#cached.text, offset: position.offset, exports: state.exports };
  }

  /** Returns true if the files were written before this node moved to its shard. Their offset then means nothing. */
  isFromOtherShard(text: string | undefined): boolean {
    const view = this.parts.state.cluster?.state;
    const saved = parseSavedEpoch(text ?? "");
    return view !== undefined && saved !== undefined && saved.shardId !== view.shardIdOf(view.myself);
  }

  /** Adopts the epoch of the loaded files. Returns false if they have none, or are from another shard. */
  restore(text: string | undefined): boolean {
    const { state } = this.parts;
    const view = state.cluster?.state;
    const saved = parseSavedEpoch(text ?? "");
    if (saved === undefined || saved.shardId !== view?.shardIdOf(view.myself)) return false;
    state.epoch = saved.epoch;
    return true;
  }
}
