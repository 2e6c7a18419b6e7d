// Decides, without examining entries, whether a trim under DELREF or ACKED needs a plan (trimplan.ts).
import { STEP_ITEMS } from "../keyspace/steps";
import { seekUpTo, weightBeforeFound } from "../streamstore/idtree";
import { Names } from "../streamstore/names";
import { Group, Stream } from "../streamstore/stream";
import { Args } from "../wire/args";
import { peek, openedStream } from "./access";
import { ACKED } from "./references";
import { BY_LENGTH, Trimming, readTrimming, trimsByPolicy } from "./trimming";

/** The arguments of `XADD key ACKED MAXLEN 1 * field value`. */
const MIN_ADD_ARGUMENTS: u32 = 8;
const MANY: u64 = STEP_ITEMS;

/** Returns true if the current XADD or XTRIM would examine many entries. Parses the options and sets `openedStream`. */
export function isLongTrim(isAdd: bool): bool {
  if (isAdd && Args.count() < MIN_ADD_ARGUMENTS) return false;
  if (readTrimming(isAdd) < 0 || !trimsByPolicy() || !peek(Args.ptr(1), Args.length(1))) return false;
  if (Stream.length(openedStream) <= MANY || Stream.isUnordered(openedStream)) return false;
  const isManyInRange =
    Trimming.strategy == BY_LENGTH
      ? Stream.length(openedStream) - MANY > <u64>Trimming.length
      : hasManyBefore(Trimming.ms, Trimming.seq);
  // LIMIT counts the removed entries, and ACKED may keep any number.
  if (Trimming.policy == ACKED) return isManyInRange && haveAllGroupsReadMany();
  return isManyInRange && (Trimming.limit == 0 || <u64>Trimming.limit > MANY);
}

function haveAllGroupsReadMany(): bool {
  const groups = Stream.groups(openedStream);
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    if (!hasManyBefore(Group.lastMs(group), Group.lastSeq(group))) return false;
  }
  return true;
}

function hasManyBefore(ms: u64, seq: u64): bool {
  const index = Stream.index(openedStream);
  return seekUpTo(index, ms, seq) != 0 && <u64>weightBeforeFound(index) > MANY;
}
