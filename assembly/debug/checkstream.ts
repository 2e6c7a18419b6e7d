// Consistency checks for streams: the order and counts of the ID trees, each listpack of entries, and the
// pending entries lists of consumer groups.
//
// An ID tree is a B+tree keyed by stream ID (streamstore/idtree.ts), and a "cell" is one element of a tree node.
// A stream's index is an ID tree of its listpacks. The "weight" of an index cell is the number of live
// entries that the cell covers.
import { compare } from "../base/bytes";
import { Listpack } from "../formats/listpack";
import { sizeOf } from "../heap/heap";
import {
  Queued,
  findQueued,
  hasTimeIndex,
  isTimeIndexComplete,
  nackedTotal,
} from "../streamstore/claimorder";
import { beginAll, nextEntry, seekEntry } from "../streamstore/cursor";
import { EntryPack, isEntryPack } from "../streamstore/entrypack";
import { groupTotal } from "../streamstore/groups";
import {
  ID_BYTES,
  INNER_CELL,
  IdCell,
  IdNode,
  IdTree,
  cellAfter,
  endCell,
  findId,
  nextCell,
} from "../streamstore/idtree";
import { Name, Names } from "../streamstore/names";
import { Idempotence, Message } from "../streamstore/producers";
import { Consumer, Group, Pending, Stream } from "../streamstore/stream";
import { assertBlock } from "./checkheap";
import { checkListpack } from "./checklistpack";
import { checkCells } from "./checkzset";

let lastMs: u64 = 0;
let lastSeq: u64 = 0;
let seen: u32 = 0;
let weight: u32 = 0;

export function checkStream(stream: usize): void {
  const index = Stream.index(stream);
  checkIds(index);
  assert(Stream.length(stream) == <u64>weight, "a stream's length differs from the total in its index");
  checkNames(Stream.groups(stream));
  if (Stream.idempotence(stream) != 0) checkProducers(Idempotence.of(stream)!);
  for (let cell = endCell(index, true); cell != 0; cell = nextCell(index)) {
    const lp = <usize>load<u32>(cell, ID_BYTES);
    assertBlock(lp);
    assert(checkListpack(lp, sizeOf(lp)) != 0, "a stream listpack is empty");
    assert(
      Listpack.bytes(lp) < sizeOf(lp),
      "a stream listpack has no spare capacity for its counters to grow",
    );
    assert(isEntryPack(lp, IdCell.ms(cell), IdCell.seq(cell)), "a stream listpack is corrupt");
    assert(
      EntryPack.live(lp) == <i64>IdCell.weight(cell),
      "a stream listpack's entry count differs from the index",
    );
  }
  let entries: u64 = 0;
  for (beginAll(stream); nextEntry();) entries++;
  assert(
    entries == Stream.length(stream) || Stream.isUnordered(stream),
    "iterating a stream does not return as many entries as its length",
  );
  const groups = Stream.groups(stream);
  for (let i: u32 = 0; i < Names.count(groups); i++) checkGroup(stream, Names.at(groups, i));
}

/** Checks the ID order and the count of a tree, and stores the sum of its weights in `weight`. */
function checkIds(tree: usize): void {
  seen = 0;
  weight = 0;
  if (IdTree.root(tree) != 0)
    weight = checkNode(IdTree.root(tree), IdTree.height(tree), IdTree.cellBytes(tree));
  assert(seen == IdTree.count(tree), "an ID tree's count is wrong");
}

function checkNode(node: usize, height: u32, size: u32): u32 {
  assertBlock(node);
  const count = IdNode.count(node);
  assert(count != 0 && count <= IdNode.capacity(node), "an ID tree node is empty or exceeds its capacity");
  let sum: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const cell = IdNode.cell(node, i, height == 0 ? size : INNER_CELL);
    if (height != 0) {
      const below = checkNode(IdNode.child(node, i), height - 1, size);
      if (size == INNER_CELL)
        assert(below == IdCell.weight(cell), "an ID tree node's weight differs from the value in its parent");
      sum += below;
      continue;
    }
    assert(
      seen == 0 || IdCell.isBefore(cell, lastMs, lastSeq) == false,
      "the IDs in a tree are out of order",
    );
    assert(seen == 0 || !IdCell.is(cell, lastMs, lastSeq), "an ID tree has a duplicate ID");
    lastMs = IdCell.ms(cell);
    lastSeq = IdCell.seq(cell);
    seen++;
    if (size == INNER_CELL) sum += IdCell.weight(cell);
  }
  return sum;
}

function checkNames(names: usize): void {
  const count = Names.count(names);
  if (count == 0) return assertNone(Names.array(names));
  assertBlock(Names.array(names));
  for (let i: u32 = 0; i < count; i++) {
    const block = Names.at(names, i);
    assertBlock(block);
    if (i == 0) continue;
    const before = Names.at(names, i - 1);
    const order = compare(Name.ptr(before), Name.length(before), Name.ptr(block), Name.length(block));
    assert(order < 0, "group or consumer names are out of order");
  }
}

function assertNone(array: usize): void {
  assert(array == 0, "an empty name list still has an allocated array");
}

function checkGroup(stream: usize, group: usize): void {
  const pending = Group.pending(group);
  checkIds(pending);
  checkNames(Group.consumers(group));
  let owned: u32 = 0;
  const consumers = Group.consumers(group);
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const own = Consumer.pending(Names.at(consumers, i));
    checkIds(own);
    owned += IdTree.count(own);
  }
  checkIds(Group.nacked(group));
  checkIds(Group.byTime(group));
  const nacked = IdTree.count(Group.nacked(group));
  assert(groupTotal != 0 && nacked <= nackedTotal, "the total of groups or of NACKed IDs is too low");
  assert(
    owned + nacked == IdTree.count(pending),
    "a group's pending count differs from its owned and NACKed IDs",
  );
  let queued = u32(findId(Group.byTime(group), 0, 0) != 0);
  assert(
    queued == u32(hasTimeIndex(group) && !isTimeIndexComplete(group)),
    "a time index must record its progress exactly while it is being built",
  );
  for (let cell = endCell(pending, true); cell != 0; cell = cellAfter(pending, cell)) {
    checkPending(stream, group, cell);
    if (findQueued(group, cell) != 0) queued++;
  }
  assert(
    queued == nacked + IdTree.count(Group.byTime(group)),
    "the claim order has an ID that is not pending",
  );
}

function checkPending(stream: usize, group: usize, cell: usize): void {
  const ms = IdCell.ms(cell);
  const seq = IdCell.seq(cell);
  assert(Pending.serial(cell) <= Group.serial(group), "a pending ID's serial exceeds its group's");
  if (Pending.isNacked(cell)) {
    assert(Pending.deliveredAt(cell) == 0, "a NACKed ID has a delivery time");
  } else {
    assert(
      findId(Consumer.pending(Pending.consumer(cell)), ms, seq) != 0,
      "a group's pending ID is missing from its consumer's pending list",
    );
    if (!isTimeIndexComplete(group) || Stream.isUnordered(stream) || !seekEntry(stream, ms, seq)) return;
  }
  const queued = findQueued(group, cell);
  assert(
    queued != 0 && IdCell.is(Queued.id(queued), ms, seq),
    "a pending ID is missing from the claim order",
  );
}

function checkProducers(state: Idempotence): void {
  assertBlock(changetype<usize>(state));
  checkCells(state.producers, state.producerCount);
  for (let i: u32 = 0; i < state.producerCount; i++) {
    const producer = state.producerAt(i);
    assertBlock(producer.item);
    checkNames(producer.messages);
    let linked: u32 = 0;
    for (let at: Message | null = producer.oldest; at != null; at = at!.next) linked++;
    assert(linked == Names.count(producer.messages), "a producer has a message that is not linked");
    assert(linked <= state.maxMessages, "a producer has more messages than IDMP-MAXSIZE");
  }
}
