// Writes the reply of a selection by labels, from the matches of all shards. Series and groups are sorted by name.
import { lowerAscii } from "../../base/ascii.ts";
import type { Label, Range, Steps } from "../../engine/series/model.ts";
import { decodeLabels } from "../../engine/series/texts.ts";
import type { Reply } from "../../resp/reply.ts";
import type { Match } from "./matches.ts";
import { reduce } from "./merging.ts";
import type { Output } from "./output.ts";
import type { Grouping, SampleSelection, Selection } from "./selection.ts";

export function* writeMatches(
  output: Output,
  selection: Selection,
  all: readonly Match[],
): Steps<Uint8Array> {
  const matches = all.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  yield;
  if (selection.kind !== "samples")
    yield* writeNames(output.reply, [...new Set(matches.map(({ key }) => key))]);
  else if (selection.grouping === undefined) yield* writeSeries(output, selection, matches);
  else yield* writeGroups(output, selection, selection.grouping, matches);
  return output.bytes;
}

function* writeNames(reply: Reply, names: readonly string[]): Steps<void> {
  reply.set(names.length);
  for (const name of names) yield reply.bulkLatin1(name);
}

function* writeSeries(
  output: Output,
  { labels, range }: SampleSelection,
  matches: readonly Match[],
): Steps<void> {
  const { reply } = output;
  beginPairs(reply, matches.length);
  for (const match of matches) {
    beginItem(reply, match.key, range === undefined ? 0 : 1);
    writeLabels(reply, decodeLabels(match.labels), labels);
    if (range !== undefined) writeProperty(reply, "aggregators", range.aggregation?.aggregators ?? []);
    yield* range === undefined ? output.sample(match.rows) : output.rows(match.rows, range.isReverse);
    yield;
  }
}

function* writeGroups(
  output: Output,
  selection: SampleSelection,
  { label, reducer }: Grouping,
  matches: readonly Match[],
): Steps<void> {
  const { reply, reading } = output;
  const range = selection.range as Range;
  const groups = new Map<string, Match[]>();
  for (const match of matches) {
    const value = valueOf(decodeLabels(match.labels), label);
    if (value !== undefined && groups.get(value)?.push(match) === undefined) groups.set(value, [match]);
    yield;
  }
  beginPairs(reply, groups.size);
  for (const value of [...groups.keys()].toSorted()) {
    const members = groups.get(value)!;
    const sources = members.map(({ key }) => key);
    const labels: Label[] = [[label, value]];
    if (reply.protocol === 2) labels.push(["__reducer__", reducer], ["__source__", sources.join(",")]);
    beginItem(reply, `${label}=${value}`, 2);
    writeLabels(reply, labels, selection.labels);
    writeProperty(reply, "reducers", [reducer]);
    writeProperty(reply, "sources", sources);
    const lists = members.map(({ rows }) => rows);
    yield* output.rows(yield* reduce(reading, lists, range, reducer), range.isReverse);
    yield;
  }
}

const valueOf = (labels: readonly Label[], wanted: string): string | undefined =>
  labels.find(([name]) => name === wanted)?.[1];

/** RESP2 has an array of arrays where RESP3 has a map. */
function beginPairs(reply: Reply, count: number): void {
  if (reply.protocol === 3) reply.map(count);
  else reply.array(count);
}

/** Starts a series or a group. Its labels, its properties and its samples follow. */
function beginItem(reply: Reply, name: string, propertyCount: number): void {
  if (reply.protocol === 2) reply.array(3);
  reply.bulkLatin1(name);
  if (reply.protocol === 3) reply.array(2 + propertyCount);
}

/** Only RESP3 has properties. */
function writeProperty(reply: Reply, name: string, values: readonly string[]): void {
  if (reply.protocol === 2) return;
  reply.map(1);
  reply.bulk(name);
  reply.array(values.length);
  for (const value of values) reply.bulkLatin1(value);
}

/** A selected label is found in any case, unless the series has it in the requested one. */
function writeLabels(reply: Reply, labels: readonly Label[], selected: SampleSelection["labels"]): void {
  const select = (wanted: string): readonly [string, string | undefined] =>
    labels.find(([name]) => name === wanted) ??
    labels.find(([name]) => name.length === wanted.length && lowerAscii(name) === lowerAscii(wanted)) ?? [
      wanted,
      undefined,
    ];
  const shown = selected === "all" ? labels : selected.map(select);
  beginPairs(reply, shown.length);
  for (const [name, value] of shown) {
    if (reply.protocol === 2) reply.array(2);
    reply.bulkLatin1(name);
    if (value === undefined) reply.null();
    else reply.bulkLatin1(value);
  }
}
