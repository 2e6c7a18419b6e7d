// The part of a selection by labels that one shard contributes.
import { READ } from "../../acl/pattern-set.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Rows, Steps } from "../../engine/series/model.ts";
import type { Reading } from "../../engine/series/reading.ts";
import type { Head, View } from "../../engine/series/store.ts";
import { decodeLabels } from "../../engine/series/texts.ts";
import { ReplyError } from "../../resp/errors.ts";
import { commandTable } from "../families.ts";
import { allowsRow } from "../permissions.ts";
import type { Row } from "../table.ts";
import type { Scope } from "../time-series.ts";
import type { SampleSelection, Selection } from "./selection.ts";

const UNREADABLE = new ReplyError(
  "NOPERM TSDB: current user doesn't have read permission to one or more keys that match the specified filter",
);
const NO_ROWS: Rows = { width: 1, bytes: new Uint8Array(0) };

/** A series. For TS.QUERYLABELS, `key` is a label's name or value instead. What the reply does not need is empty. */
export interface Match extends Head {
  readonly rows: Rows;
}

/** Selects the series at once, and returns the steps that read them. */
export function findMatches(reading: Reading, row: Row, selection: Selection, scope: Scope): Steps<Match[]> {
  const { store } = reading;
  const entries = store.match(selection.matchers, scope.slots);
  const heads = store.headsOf(entries);
  const isReadable = readableBy(row, scope);
  if (selection.kind === "keys") return listKeys(mayListKeys(scope) ? heads : heads.filter(isReadable));
  if (selection.kind === "labels") return listLabels(heads, selection.label, isReadable);
  if (!heads.every(isReadable)) throw UNREADABLE;
  const views = entries.map((entry) => reading.view(entry, selection.withLatest));
  return readSamples(reading, selection, heads, views);
}

function readableBy(row: Row, { user, database }: Scope): (head: Head) => boolean {
  const selectors = user.rules.selectors.filter(
    (each) => each.allowsDatabase(database) && allowsRow(each, row),
  );
  if (selectors.some(({ keys }) => keys.includes("*", READ))) return () => true;
  return ({ key }) => selectors.some(({ keys }) => keys.allows(bytesOf(key), 0, key.length, READ));
}

/** Redis shows all matching keys to any user. That reveals nothing new only if the user can list keys anyway. */
const mayListKeys = ({ user, database }: Scope): boolean =>
  user.rules.selectors.some(
    (each) =>
      each.allowsDatabase(database) &&
      ["keys", "scan"].some((name) => allowsRow(each, commandTable.named(name)!)),
  );

const named = (key: string): Match => ({ key, labels: "", rows: NO_ROWS });

function* listKeys(heads: readonly Head[]): Steps<Match[]> {
  yield;
  return heads.map(({ key }) => named(key));
}

function* listLabels(
  heads: readonly Head[],
  label: string | undefined,
  isReadable: (head: Head) => boolean,
): Steps<Match[]> {
  const found = new Set<string>();
  for (const head of heads) {
    if (isReadable(head))
      for (const [name, value] of decodeLabels(head.labels))
        if (label === undefined || name === label) found.add(label === undefined ? name : value);
    yield;
  }
  return Array.from(found, named);
}

function* readSamples(
  reading: Reading,
  { excludesEmpty, grouping, labels, range }: SampleSelection,
  heads: readonly Head[],
  views: readonly View[],
): Steps<Match[]> {
  const needsLabels = labels === "all" || labels.length > 0 || grouping !== undefined;
  const matches: Match[] = [];
  for (const [index, head] of heads.entries()) {
    const view = views[index]!;
    const rows = range === undefined ? reading.last(view) : yield* reading.rows(view, range);
    if (rows.bytes.length > 0 || excludesEmpty !== true)
      matches.push({ key: head.key, labels: needsLabels ? head.labels : "", rows });
    yield;
  }
  return matches;
}
