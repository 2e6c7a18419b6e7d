// Deep copy of a stream's consumer groups, for the COPY command.
import { copyIds } from "./idcopy";
import { IdNode, IdTree } from "./idtree";
import { Name, Names, findName, insertName } from "./names";
import { CONSUMER_BYTES, Consumer, GROUP_BYTES, Group, Pending, Stream } from "./stream";

/**
 * Copies all groups of the stream `from` to the stream `to`, which must have no groups. Returns false if out
 * of memory, leaving a partial copy.
 */
export function copyGroups(from: usize, to: usize): bool {
  const groups = Stream.groups(from);
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    const copy = addLast(Stream.groups(to), group, GROUP_BYTES);
    if (copy == 0) return false;
    Group.init(copy);
    Group.setLast(copy, Group.lastMs(group), Group.lastSeq(group));
    Group.setRead(copy, Group.read(group));
    if (!copyConsumers(group, copy) || !copyIds(Group.pending(group), Group.pending(copy))) return false;
    const pending = Group.pending(copy);
    if (IdTree.root(pending) != 0)
      remapConsumers(IdTree.root(pending), IdTree.height(pending), IdTree.cellBytes(pending));
  }
  return true;
}

/**
 * Appends a group or consumer to the sorted array `names` (names.ts). The new block has `bytes` zeroed bytes
 * and the same name as the block `like`. Returns the new block, or 0 if out of memory.
 */
function addLast(names: usize, like: usize, bytes: u32): usize {
  findName(names, Name.ptr(like), Name.length(like));
  return insertName(names, Name.ptr(like), Name.length(like), bytes);
}

function copyConsumers(from: usize, to: usize): bool {
  const consumers = Group.consumers(from);
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const consumer = Names.at(consumers, i);
    const copy = addLast(Group.consumers(to), consumer, CONSUMER_BYTES);
    if (copy == 0) return false;
    Consumer.init(copy);
    Consumer.setSeenAt(copy, Consumer.seenAt(consumer));
    Consumer.setClone(consumer, copy);
    if (!copyIds(Consumer.pending(consumer), Consumer.pending(copy))) return false;
  }
  return true;
}

/**
 * Updates a copied pending entries list (a B+tree; see idtree.ts), so that each pending ID points to the copy
 * of its consumer instead of the original.
 */
function remapConsumers(node: usize, height: u32, size: u32): void {
  for (let i: u32 = 0; i < IdNode.count(node); i++) {
    if (height != 0) {
      remapConsumers(IdNode.child(node, i), height - 1, size);
      continue;
    }
    const cell = IdNode.cell(node, i, size);
    Pending.setConsumer(cell, Consumer.clone(Pending.consumer(cell)));
  }
}
