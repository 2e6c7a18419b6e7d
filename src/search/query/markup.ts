// Parses HIGHLIGHT and SUMMARIZE, and resolves their fields against the index's definition.
import { ReplyError } from "../../resp/errors.ts";
import type { Cursor } from "../definition/cursor.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { echo } from "./errors.ts";
import { fieldTableOf } from "./resolve/fields.ts";

export interface HighlightTags {
  readonly open: string;
  readonly close: string;
}

export interface SummaryFormat {
  readonly fragments: number;
  /** The most words of one fragment, its matches included. */
  readonly words: number;
  readonly separator: string;
}

/** Without `fields`, a clause applies to all returned fields. */
type Clause<Settings> = Settings & { readonly fields: readonly string[] };

export interface MarkupClauses {
  highlights?: Clause<HighlightTags>[];
  summaries?: Clause<SummaryFormat>[];
}

/** Each function takes the name of a field, and returns undefined if no clause applies to that field. */
export interface Markup {
  readonly tagsOf: (name: string) => HighlightTags | undefined;
  readonly formatOf: (name: string) => SummaryFormat | undefined;
}

const readFields = (cursor: Cursor, clause: string): string[] =>
  cursor.accept("FIELDS") ? cursor.list(clause) : [];

export function readHighlight(cursor: Cursor, clauses: MarkupClauses): void {
  const fields = readFields(cursor, "HIGHLIGHT");
  let [open, close] = ["<b>", "</b>"];
  while (cursor.accept("TAGS")) [open, close] = [cursor.word("HIGHLIGHT"), cursor.word("HIGHLIGHT")];
  (clauses.highlights ??= []).push({ fields, open, close });
}

export function readSummarize(cursor: Cursor, clauses: MarkupClauses): void {
  const clause = { fields: readFields(cursor, "SUMMARIZE"), fragments: 3, words: 20, separator: "... " };
  for (let option; (option = cursor.accept("FRAGS", "LEN", "SEPARATOR"));) {
    if (option === "FRAGS") clause.fragments = cursor.integer("SUMMARIZE", 1);
    else if (option === "LEN") clause.words = Math.max(1, cursor.integer("SUMMARIZE", 0));
    else clause.separator = cursor.word("SUMMARIZE");
  }
  (clauses.summaries ??= []).push(clause);
}

/** Returns undefined if the request has neither option. Throws a ReplyError. */
export function resolveMarkup(
  definition: IndexDefinition,
  { highlights = [], summaries = [], returned = [] }: MarkupClauses & { returned?: readonly unknown[] },
): Markup | undefined {
  if (highlights.length + summaries.length === 0) return undefined;
  if (definition.hints.includes("NOHL"))
    throw new ReplyError("ERR HIGHLIGHT and SUMMARIZE need an index without NOHL");
  if (definition.keyType === "JSON" && returned.length === 0)
    throw new ReplyError("HIGHLIGHT/SUMMARIZE on JSON indexes requires RETURN with explicit field names");
  return { tagsOf: byField(definition, highlights), formatOf: byField(definition, summaries) };
}

/** The last clause that names a field applies to that field, or else the last clause that names none. */
function byField<Settings>(
  definition: IndexDefinition,
  clauses: readonly Clause<Settings>[],
): (name: string) => Settings | undefined {
  const named = new Map<string, Settings>();
  for (const clause of clauses)
    for (const name of clause.fields) {
      if (!fieldTableOf(definition).byName.has(name))
        throw new ReplyError(`Property \`${echo(name)}\` is not in schema`);
      named.set(name, clause);
    }
  const fallback = clauses.findLast(({ fields }) => fields.length === 0);
  return (name) => named.get(name) ?? fallback;
}
