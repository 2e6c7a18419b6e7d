// Adds and removes a rule, for the handlers of TS.CREATERULE and TS.DELETERULE. Both take the entries of series, and
// return 1 or a refusal.
import { REFUSED_OUT_OF_MEMORY } from "../../../abi";
import { recordOf } from "../../../kinds/extended";
import { Cause, refuse } from "../../../wire/refusal";
import { Journal } from "../journal";
import { createRule, pruneRules, removeRule, setCell, setSource, sourceOf } from "../links";
import { MAX_RULES, Series } from "../series";
import { Aggregator } from "../summary";

export function seriesLink(from: usize, to: usize, aggregator: Aggregator, size: u64, alignment: u64): i32 {
  const source = recordOf<Series>(from);
  const destination = recordOf<Series>(to);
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
  return Journal.end(isLinked) ? 1 : status || REFUSED_OUT_OF_MEMORY;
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

/** @param to 0 if the destination is not a series */
export function seriesUnlink(from: usize, to: usize): i32 {
  const source = recordOf<Series>(from);
  const destination = Series.of(to);
  if (destination == null || sourceOf(destination, true) != source)
    return refuse("ERR TSDB: compaction rule does not exist");
  const isRemoved =
    removeRule(source, source.cellOfRule(destination.head.key())) && setSource(destination, null);
  return Journal.end(isRemoved) ? 1 : REFUSED_OUT_OF_MEMORY;
}
