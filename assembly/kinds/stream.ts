// Frees, copies, measures and defragments stream values (see kind.ts). A stream consists of listpacks of
// entries, a tree that indexes them by ID, consumer groups and idempotent producers.
import { copyGroups } from "../streamstore/groupcopy";
import { releaseGroups } from "../streamstore/groups";
import { copyIds, idBytes, relocatePath } from "../streamstore/idcopy";
import { releaseIds } from "../streamstore/idrelease";
import { IdTree, endCell, nextLeaf } from "../streamstore/idtree";
import { Names } from "../streamstore/names";
import { copyIdempotence, idempotenceBytes, releaseIdempotence } from "../streamstore/producers";
import { Consumer, GROUP_BYTES, Group, STREAM_BYTES, Stream } from "../streamstore/stream";
import { DefragBudget, NODE_COST, RELOCATED } from "./relocation";

export abstract class StreamKind {
  /** Returns true if the stream has at most `limit` listpacks and neither consumer groups nor producers. */
  static isCheapToFree(stream: usize, limit: u32): bool {
    if (Stream.idempotence(stream) != 0) return false;
    return IdTree.count(Stream.index(stream)) <= limit && Names.count(Stream.groups(stream)) == 0;
  }

  static release(stream: usize, budget: u32): bool {
    let left = releaseIds(Stream.index(stream), <i32>min<u32>(budget, i32.MAX_VALUE));
    if (left > 0) left = releaseIdempotence(stream, left);
    return left > 0 && releaseGroups(stream, left) > 0;
  }

  static copy(from: usize, to: usize): bool {
    memory.copy(to, from, STREAM_BYTES);
    // Clear the copied pointers, so that freeing a failed copy does not free the original's data.
    IdTree.setRoot(Stream.index(to), 0, 0);
    store<u64>(Stream.groups(to), 0);
    Stream.setIdempotence(to, 0);
    return copyIds(Stream.index(from), Stream.index(to)) && copyGroups(from, to) && copyIdempotence(from, to);
  }

  static bytes(stream: usize, samples: u32): f64 {
    let bytes = idBytes(Stream.index(stream), samples) + idempotenceBytes(stream, samples);
    const groups = Stream.groups(stream);
    for (let i: u32 = 0; i < Names.count(groups); i++) {
      const group = Names.at(groups, i);
      const consumers = Group.consumers(group);
      bytes += <f64>GROUP_BYTES + idBytes(Group.pending(group), samples);
      bytes += idBytes(Group.nacked(group), samples) + idBytes(Group.byTime(group), samples);
      for (let j: u32 = 0; j < Names.count(consumers); j++)
        bytes += idBytes(Consumer.pending(Names.at(consumers, j)), samples);
    }
    return bytes;
  }

  /**
   * Defragments the index tree and its listpacks, skipping the first `from` leaves. Consumer groups are not
   * moved, because each pending entry has a pointer to its consumer that would become invalid. Neither are
   * the messages of producers, which are linked and short-lived.
   */
  static relocate(stream: usize, from: u32): u32 {
    const index = Stream.index(stream);
    let leaves: u32 = 0;
    for (let cell = endCell(index, true); cell != 0; cell = nextLeaf(index), leaves++) {
      if (leaves < from) continue;
      if (DefragBudget.left <= 0) return leaves;
      relocatePath(index);
      DefragBudget.left -= <i32>(NODE_COST * 8);
    }
    return RELOCATED;
  }
}
