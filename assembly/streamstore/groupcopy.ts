// Deep copy of a stream's consumer groups, for the COPY command.
import { copyQueues } from "./claimorder";
import { addConsumer, addGroup, findConsumer, findGroup } from "./groups";
import { copyIds } from "./idcopy";
import { endCell, nextCell } from "./idtree";
import { Name, Names } from "./names";
import { Consumer, Group, Pending, Stream } from "./stream";

/**
 * Copies all groups of the stream `from` to the stream `to`, which must have no groups. Returns false if out
 * of memory, leaving a partial copy.
 */
export function copyGroups(from: usize, to: usize): bool {
  const groups = Stream.groups(from);
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    findGroup(to, Name.ptr(group), Name.length(group));
    const copy = addGroup(
      to,
      Name.ptr(group),
      Name.length(group),
      Group.lastMs(group),
      Group.lastSeq(group),
      Group.read(group),
    );
    if (copy == 0 || !copyQueues(group, copy)) return false;
    if (!copyConsumers(group, copy) || !copyIds(Group.pending(group), Group.pending(copy))) return false;
    remapConsumers(copy);
  }
  return true;
}

function copyConsumers(from: usize, to: usize): bool {
  const consumers = Group.consumers(from);
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const consumer = Names.at(consumers, i);
    findConsumer(to, Name.ptr(consumer), Name.length(consumer));
    const copy = addConsumer(to, Name.ptr(consumer), Name.length(consumer), Consumer.seenAt(consumer));
    if (copy == 0) return false;
    Consumer.setActiveAt(copy, Consumer.activeAt(consumer));
    Consumer.setClone(consumer, copy);
    if (!copyIds(Consumer.pending(consumer), Consumer.pending(copy))) return false;
  }
  return true;
}

/**
 * Updates a copied pending entries list (a B+tree; see idtree.ts), so that each pending ID points to the copy
 * of its consumer instead of the original.
 */
function remapConsumers(group: usize): void {
  const pending = Group.pending(group);
  for (let cell = endCell(pending, true); cell != 0; cell = nextCell(pending)) {
    if (Pending.isNacked(cell)) continue;
    Pending.setConsumer(cell, Consumer.clone(Pending.consumer(cell)));
  }
}
