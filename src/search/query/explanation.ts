// Describes a resolved query as a tree in RediSearch's notation, for FT.EXPLAIN and FT.PROFILE.
import {
  ALL_FIELDS,
  DERIVED_MARKS,
  type FieldMask,
  type Filter,
  type Scan,
  type TermPattern,
} from "../../engine/search/model.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { overLimit } from "./errors.ts";
import { MAX_EXPLANATION_BYTES } from "./limits.ts";

export interface QueryNode {
  /** RediSearch's name for the iterator of such a condition. */
  readonly type: string;
  /** The first line. It opens a brace if the node has children. */
  readonly head: string;
  /** Conditions, or the words of one condition. */
  readonly children?: readonly QueryNode[] | readonly string[];
  /** The attributes, which end the last line. */
  readonly tail?: string;
}

const INDENT = "  ";

function checkSize(bytes: number): void {
  if (bytes > MAX_EXPLANATION_BYTES) throw overLimit(MAX_EXPLANATION_BYTES, "bytes in its explanation");
}

/** A client's text must not look like the end of a line or of a node. Escaping is slow, so the size is checked first. */
function escaped(text: string): string {
  checkSize(text.length);
  return text.replace(
    /[^ -[\]-z|~\x80-\xff]/g,
    (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`,
  );
}

/** Escapes no more texts than fit in an explanation. */
function escapedLines(texts: readonly string[]): string[] {
  let bytes = 0;
  return texts.map((text) => {
    const line = escaped(text);
    checkSize((bytes += line.length));
    return line;
  });
}

const decimal = (value: number): string =>
  Number.isFinite(value) ? value.toFixed(6) : value < 0 ? "-inf" : "inf";

function patternText({ kind, text }: TermPattern): string {
  if (kind === "exact") return text === "" ? '""' : escaped(text);
  const [before, after] = [kind === "suffix" || kind === "infix", kind === "prefix" || kind === "infix"];
  return `${kind.toUpperCase()}{${before ? "*" : ""}${escaped(text)}${after ? "*" : ""}}`;
}

function termText(pattern: TermPattern, { fields }: IndexDefinition): string {
  const [mark, text] = [pattern.kind === "exact" ? pattern.text[0] : "", pattern.text.slice(1)];
  if (mark === DERIVED_MARKS.stem) return `+${escaped(text)}(expanded)`;
  if (mark === DERIVED_MARKS.phonetic) return `<${escaped(text)}(expanded)`;
  if (mark !== DERIVED_MARKS.absence) return patternText(pattern);
  return text === "" ? '""' : `ISMISSING{${escaped(fields[Number(text)]!.name)}}`;
}

function fieldsText(mask: FieldMask, { fields }: IndexDefinition): string {
  if (mask === ALL_FIELDS) return "";
  const named = fields.filter((field) => field.type === "TEXT" && (mask & (1 << field.textNumber)) !== 0);
  return `@${named.map(({ name }) => escaped(name)).join("|")}:`;
}

function attributesText(filter: Filter): string {
  let text = "weight" in filter && (filter.weight ?? 1) !== 1 ? `$weight: ${filter.weight}; ` : "";
  if (filter.kind === "and" && Number.isFinite(filter.slop)) text += `$slop: ${filter.slop}; `;
  if (filter.kind === "and" && filter.isInOrder === true) text += "$inorder: true; ";
  return text && ` => { ${text}}`;
}

function nodeOf(filter: Filter, definition: IndexDefinition, visit: (child: Filter) => QueryNode): QueryNode {
  const name = "field" in filter ? escaped(definition.fields[filter.field]!.name) : "";
  const scope = "fields" in filter ? fieldsText(filter.fields, definition) : "";
  switch (filter.kind) {
    case "all":
      return { type: "WILDCARD", head: "<WILDCARD>" };
    case "none":
      return { type: "EMPTY", head: "<empty>" };
    case "term":
      return { type: "TEXT", head: scope + termText(filter.pattern, definition) };
    case "phrase": {
      const children = filter.words.map((terms) => terms.map(escaped).join("|"));
      return { type: "TEXT", head: `${scope}EXACT {`, children };
    }
    case "tag":
      return { type: "TAG", head: `TAG:@${name} {`, children: [patternText(filter.pattern)] };
    case "range": {
      const min = `${decimal(filter.min)} ${filter.isMinExcluded ? "<" : "<="}`;
      const max = `${filter.isMaxExcluded ? "<" : "<="} ${decimal(filter.max)}`;
      return { type: "NUMERIC", head: `NUMERIC {${min} @${name} ${max}}` };
    }
    case "radius": {
      const center = `${decimal(filter.center.longitude)},${decimal(filter.center.latitude)}`;
      return { type: "GEO", head: `GEO ${name}:{${center} --> ${decimal(filter.meters)} m}` };
    }
    case "within":
      return { type: "VECTOR", head: `VECTOR {Vectors within distance ${filter.distance} in @${name}}` };
    case "keys":
      return { type: "ID-LIST", head: "IDS {", children: escapedLines(filter.keys) };
    case "and":
    case "or": {
      const type = filter.kind === "and" ? "INTERSECT" : "UNION";
      return { type, head: `${type} {`, children: filter.children.map(visit) };
    }
    case "not":
    case "optional": {
      const type = filter.kind.toUpperCase();
      return { type, head: `${type}{`, children: [visit(filter.child)] };
    }
    default:
      return filter satisfies never;
  }
}

/** Throws a ReplyError if the lines would be too long: each term repeats the names of its fields. */
export function explain(definition: IndexDefinition, { filter, nearest }: Scan): QueryNode {
  let bytes = 0;
  const visit = (each: Filter, depth: number): QueryNode => {
    const node = nodeOf(each, definition, (child) => visit(child, depth + 1));
    for (const line of [node.head, ...(node.children ?? [])])
      bytes += depth * INDENT.length + (typeof line === "string" ? line.length : 0);
    checkSize(bytes);
    return { ...node, tail: attributesText(each) };
  };
  if (nearest === undefined) return visit(filter, 0);
  const tail = ` => {K=${nearest.count} nearest vectors in @${escaped(definition.fields[nearest.field]!.name)}}`;
  return { type: "VECTOR", head: "VECTOR {", children: [visit(filter, 1)], tail };
}

export function linesOf(root: QueryNode): string[] {
  const lines: string[] = [];
  const print = (node: QueryNode | string, indent: string): void => {
    if (typeof node === "string") return void lines.push(indent + node);
    const { head, children, tail = "" } = node;
    if (children === undefined) return void lines.push(indent + head + tail);
    lines.push(indent + head);
    for (const child of children) print(child, indent + INDENT);
    lines.push(`${indent}}${tail}`);
  };
  print(root, "");
  return lines;
}
