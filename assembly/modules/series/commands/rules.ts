// Adds and removes a rule, for the handlers of TS.CREATERULE and TS.DELETERULE. `from` and `to` are the entries of
// series. Both functions return 1 or a refusal.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { isReplayed } from "../../../base/replay";
import { recordOf } from "../../../kinds/extended";
import { Cause, refuse } from "../../../wire/refusal";
import { Text } from "../head";
import { UndoLog } from "../undolog";
import {
  createRule,
  destinationOf,
  hasCrossSlotRule,
  isVisible,
  pruneRules,
  removeRule,
  setCell,
  setSource,
  sourceOf,
} from "../links";
import { MAX_RULES, Rule, Series } from "../series";
import { Aggregator } from "../summary";
import { CROSS_SLOT_RULE } from "./errors";

export function seriesLink(from: usize, to: usize, aggregator: Aggregator, size: u64, alignment: u64): i32 {
  const source = recordOf<Series>(from);
  const destination = recordOf<Series>(to);
  if (hasCrossSlotRule(source) || hasCrossSlotRule(destination)) return refuse(CROSS_SLOT_RULE);
  const isPruned = pruneRules(source) && pruneRules(destination);
  const status = isPruned ? checkLink(source, destination) : REFUSED_OUT_OF_MEMORY;
  const rule = status == 0 ? createRule(destination.head.key()) : null;
  if (rule != null) {
    rule.aggregator = aggregator;
    rule.size = size;
    rule.alignment = alignment;
  }
  const isLinked =
    rule != null &&
    setCell(source, source.cellOfRule(rule.key()), rule.address()) &&
    setSource(source, null) &&
    setSource(destination, source.head.key());
  return UndoLog.end(isLinked) ? 1 : status || REFUSED_OUT_OF_MEMORY;
}

function checkLink(source: Series, destination: Series): i32 {
  if (sourceOf(source, true) != null) return refuse("ERR TSDB: the source key already has a source rule");
  if (destination.rules != null) return refuse("ERR TSDB: the destination key already has a dst rule");
  if (sourceOf(destination, true) != null)
    return refuse("ERR TSDB: the destination key already has a src rule");
  if (source.ruleCount() == MAX_RULES)
    return refuse("ERR TSDB: a series can have at most 256 rules", Cause.Unsupported);
  return 0;
}

/** @param key the destination's key, as a text (head.ts) */
export function seriesUnlink(from: usize, key: usize): i32 {
  const source = recordOf<Series>(from);
  const cell = source.cellOfRule(changetype<Text>(key));
  const rule = load<Rule | null>(cell);
  if (rule == null || !(isVisible(source, rule) || isReplayed()))
    return refuse("ERR TSDB: compaction rule does not exist");
  const destination = Series.of(destinationOf(source, rule, true));
  const isRemoved = removeRule(source, cell) && (destination == null || setSource(destination, null));
  return UndoLog.end(isRemoved) ? 1 : REFUSED_OUT_OF_MEMORY;
}
