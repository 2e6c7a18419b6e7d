// The links between the source and the destination of a rule. Each of the two series stores the key of the other, and
// the rule counts only while both keys exist and name each other. Deleting a key therefore changes no other key, and
// a migration or a restore can bring the two keys one at a time.
//
// A function that returns false has run out of memory (undolog.ts).
import { EVENT_MODIFIED, STATE_DB, STATE_PINS_DATABASES } from "../../abi";
import { slotOf } from "../../base/crc16";
import { isReplayed } from "../../base/replay";
import { Events } from "../../keyspace/events";
import { lookupPeek, lookupWrite } from "../../keyspace/expiry";
import { noteChange, recordOf } from "../../kinds/extended";
import { Head, Text } from "./head";
import { UndoLog } from "./undolog";
import { Rule, Series, Source } from "./series";

let areSlotsBound: bool = false;

/** Call with true once other nodes may own slots. */
export function seriesBindSlots(isBound: bool): void {
  areSlotsBound = isBound;
}

/**
 * Returns true if a rule's keys are in different slots of a cluster. Such a rule is older than the cluster, or was imported.
 * It would end silently once its keys are on different nodes, so clients cannot write to its source.
 */
export function isCrossSlot(source: Series, rule: Rule): bool {
  if (!areSlotsBound || (load<u32>(STATE_DB) != 0 && load<u32>(STATE_PINS_DATABASES) != 0)) return false;
  const key = source.head.key();
  return slotOf(rule.key().ptr(), rule.key().length) != slotOf(key.ptr(), key.length);
}

/** Returns false for a replayed command, which its origin has checked. */
export function hasCrossSlotRule(source: Series): bool {
  for (let rule = source.rules; rule != null; rule = rule!.next)
    if (isCrossSlot(source, rule)) return !isReplayed();
  return false;
}

/** Returns true for a rule that clients see: one that counts, or one whose destination may be on another node. */
export function isVisible(source: Series, rule: Rule): bool {
  return isCrossSlot(source, rule) || destinationOf(source, rule, false) != 0;
}

/** A write deletes an expired key, so that the replicas see the same links. */
function entryOf(key: Text, isWrite: bool): usize {
  const slot = slotOf(key.ptr(), key.length);
  return isWrite ? lookupWrite(slot, key.ptr(), key.length) : lookupPeek(slot, key.ptr(), key.length);
}

/** During RENAME, a series has two records, which share their blocks. */
function isSame(a: Series, b: Series): bool {
  return a.head == b.head;
}

/** Returns the entry of a rule's destination, or 0 if the rule has ended. */
export function destinationOf(source: Series, rule: Rule, isWrite: bool): usize {
  const entry = entryOf(rule.key(), isWrite);
  const destination = Series.of(entry);
  if (destination == null || isSame(destination, source) || destination.source == null) return 0;
  return destination.source!.key().equals(source.head.key()) ? entry : 0;
}

/** Returns the series that has a rule for `destination`, or null. */
export function sourceOf(destination: Series, isWrite: bool): Series | null {
  if (destination.source == null) return null;
  const source = Series.of(entryOf(destination.source!.key(), isWrite));
  if (source == null || isSame(source, destination)) return null;
  return load<usize>(source.cellOfRule(destination.head.key())) == 0 ? null : source;
}

/** Notifies the clients that cache or watch a linked key. Its value is the same, but LATEST and TS.INFO follow links. */
export function signalLinkedKey(key: Text): void {
  Events.signal(EVENT_MODIFIED, key.ptr(), key.length);
}

/** Removes the rules that have ended. */
export function pruneRules(source: Series): bool {
  for (let cell = source.rulesCell(); load<usize>(cell) != 0;) {
    const rule = load<Rule>(cell);
    if (destinationOf(source, rule, true) != 0) cell = rule.nextCell();
    else if (!removeRule(source, cell)) return false;
  }
  return true;
}

/** @param cell the address of the pointer to the rule */
export function removeRule(source: Series, cell: usize): bool {
  const rule = load<Rule>(cell);
  return setCell(source, cell, changetype<usize>(rule.next)) && UndoLog.retire(rule);
}

/** Returns a new rule that is in no list, or null. */
export function createRule(destination: Text): Rule | null {
  const block = UndoLog.create(Rule.bytesFor(destination.length));
  return block == 0 ? null : Rule.init(block, destination.ptr(), destination.length);
}

/** Changes a pointer of a series or of one of its rules. */
export function setCell(series: Series, cell: usize, block: usize): bool {
  noteChange(series);
  if (!UndoLog.save(cell, sizeof<usize>())) return false;
  store<usize>(cell, block);
  return true;
}

/** @param key null to remove the link */
export function setSource(destination: Series, key: Text | null): bool {
  let block: usize = 0;
  if (key != null) {
    if ((block = UndoLog.create(Source.bytesFor(key.length))) == 0) return false;
    Source.init(block, key.ptr(), key.length);
  }
  const old = destination.source;
  const cell = changetype<usize>(destination) + offsetof<Series>("source");
  return setCell(destination, cell, block) && (old == null || UndoLog.retire(old));
}

/**
 * Makes the series that are linked to `series` name the key of `head` instead. Removes the links that have ended,
 * because they could match the links of the key that `series` replaces.
 */
export function relink(series: Series, head: Head): bool {
  const key = head.key();
  for (let cell = series.rulesCell(); load<usize>(cell) != 0;) {
    const rule = load<Rule>(cell);
    const destination = destinationOf(series, rule, true);
    if (destination == 0) {
      if (!removeRule(series, cell)) return false;
      continue;
    }
    if (!setSource(recordOf<Series>(destination), key)) return false;
    cell = rule.nextCell();
  }
  const source = sourceOf(series, true);
  if (source == null) return series.source == null || setSource(series, null);
  // The series may replace another destination of its source.
  const replaced = source.cellOfRule(key);
  if (load<usize>(replaced) != 0 && !removeRule(source, replaced)) return false;
  const cell = source.cellOfRule(series.head.key());
  const old = load<Rule>(cell);
  const rule = createRule(key);
  if (rule == null) return false;
  old.copyTo(rule.address(), Rule.stateBytes());
  return setCell(source, cell, rule.address()) && UndoLog.retire(old);
}
