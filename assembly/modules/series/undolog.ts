// The undo log of one write. A sample can change several series, and each change may run out of memory. A command
// makes its changes through the undo log, and then commits or undoes all of them.
//
// Every method that returns false or 0 has run out of memory. The command must then call `end(false)`.
import { EVENT_READY } from "../../abi";
import { Scratch } from "../../heap/scratch";
import { Events } from "../../keyspace/events";
import { reportedType } from "../../kinds/kind";
import { Entry } from "../../table/entry";
import { Block } from "./block";

/** Each item: | former bytes | address u32 | length u32 | */
const SAVED = Scratch.at(memory.data(2048, 8), 2048);
/** The blocks that `saveOnce` has saved. */
const SAVED_BLOCKS = Scratch.at(memory.data(128, 8), 128);
/** The blocks to free if the command fails. A block that is already freed leaves a 0. */
const CREATED = Scratch.at(memory.data(128, 8), 128);
/** The blocks to release if the command succeeds. */
const RETIRED = Scratch.at(memory.data(128, 8), 128);
/** Each item: | EVENT_ constant u32 | entry u32 | */
const EVENTS = Scratch.at(memory.data(128, 8), 128);

export abstract class UndoLog {
  /** Like `Block.create`. */
  static create(bytes: u32): usize {
    if (!CREATED.reserve(sizeof<usize>())) return 0;
    const block = Block.create(bytes);
    if (block == 0) return 0;
    changetype<Block>(block).undoLogIndex = CREATED.length;
    CREATED.push(<u32>block);
    return block;
  }

  /** Returns true if this command has created the block. Changes to such a block need no undoing. */
  static isNew(block: Block): bool {
    return isListed(block, CREATED);
  }

  /** Call before changing these bytes of a record. */
  static save(address: usize, length: u32): bool {
    const item = SAVED.extend(length + 8);
    if (item == 0) return false;
    memory.copy(item, address, length);
    store<usize>(item + length, address);
    store<u32>(item + length, length, 4);
    return true;
  }

  /** Call before changing the bytes at `offset` of a block. */
  static saveIn(block: Block, offset: usize, length: u32): bool {
    return UndoLog.isNew(block) || UndoLog.save(block.address() + offset, length);
  }

  /** Like `saveIn` for the first bytes, but saves them only once per command. A block must always get the same `length`. */
  static saveOnce(block: Block, length: u32): bool {
    if (UndoLog.isNew(block) || isListed(block, SAVED_BLOCKS)) return true;
    block.undoLogIndex = SAVED_BLOCKS.length;
    return UndoLog.save(block.address(), length) && SAVED_BLOCKS.push(<u32>block.address());
  }

  /** Call instead of `release`. A new block is freed at once, so a long command does not collect them. */
  static retire(block: Block): bool {
    if (!UndoLog.isNew(block)) return RETIRED.push(<u32>block.address());
    store<usize>(CREATED.start + block.undoLogIndex, 0);
    block.release();
    return true;
  }

  /** Reports the change of a series at the commit. */
  static notify(event: u32, entry: usize): bool {
    return EVENTS.push(event) && EVENTS.push(<u32>entry);
  }

  /** Commits the changes if `isDone`, and undoes them otherwise. Returns `isDone`. */
  static end(isDone: bool): bool {
    if (isDone) emitEvents();
    else restoreSaved();
    const dropped = isDone ? RETIRED : CREATED;
    for (let at = dropped.start; at < dropped.end(); at += sizeof<usize>())
      if (load<usize>(at) != 0) load<Block>(at).release();
    SAVED.clear();
    SAVED_BLOCKS.clear();
    CREATED.clear();
    RETIRED.clear();
    EVENTS.clear();
    return isDone;
  }
}

function isListed(block: Block, list: Scratch): bool {
  const index = block.undoLogIndex;
  return index < list.length && load<usize>(list.start + index) == block.address();
}

function restoreSaved(): void {
  for (let end = SAVED.end(); end > SAVED.start;) {
    const length = load<u32>(end - 4);
    const address = load<usize>(end - 8);
    end -= length + 8;
    memory.copy(address, end, length);
  }
}

function emitEvents(): void {
  for (let at = EVENTS.start; at < EVENTS.end(); at += 8) {
    const entry = load<usize>(at, 4);
    Events.changed(load<u32>(at), Entry.key(entry), Entry.keyLength(entry));
    Events.emit(EVENT_READY + reportedType(entry), Entry.key(entry), Entry.keyLength(entry));
  }
}
