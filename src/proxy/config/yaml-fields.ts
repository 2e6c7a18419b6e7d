// Reads the fields of one pool from YAML. Each field keeps its node, so that an error can name the line.
import { isMap, isScalar, isSeq, type Pair, type Scalar } from "yaml";
import { nearest } from "../../config/nearest.ts";
import { DEFAULTS, type Fail, type Field, LISTS, PoolFields, type SettingsSource } from "./pool-fields.ts";

const KNOWN = ["users", ...LISTS, ...Object.keys(DEFAULTS)];

/** Returns a node's text before YAML gives it a type: to Twemproxy, `007` and `null` are plain text. */
export function textOf(node: unknown): string {
  return isScalar(node) && typeof node.value !== "string" ? (node.source ?? String(node)) : String(node);
}

/** Converts a scalar to the type of its setting. Quotes make no difference, as in Twemproxy. */
function valueOf(name: string, scalar: Scalar): NonNullable<Field["value"]> {
  if (scalar.value instanceof Uint8Array && scalar.value.length > 0) return scalar.value;
  const kind = typeof DEFAULTS[name as keyof typeof DEFAULTS];
  const text = textOf(scalar);
  if (kind === "number" && /^\d+$/.test(text)) return Number(text);
  if (kind === "boolean" && (text === "true" || text === "false")) return text === "true";
  return typeof scalar.value === kind ? (scalar.value as string | number | boolean) : text;
}

/** Also true for an unquoted password that starts with `!`, which YAML reads as the tag of an empty value. */
const isBlank = ({ type, source }: Scalar): boolean => type === "PLAIN" && source === "";

export function readFields({ key, value }: Pair, fail: Fail, source: SettingsSource): PoolFields {
  if (!isMap(value)) return fail(key, `the pool ${textOf(key)} has no settings`);
  const fields = new Map(value.items.map((pair) => [textOf(pair.key), readField(pair, fail)]));
  return new PoolFields(textOf(key), fields, (node, reason) => fail(node ?? key, reason), source);
}

function readField({ key, value: node }: Pair, fail: Fail): Field {
  const name = textOf(key);
  if (name === "refuse_partial")
    fail(key, "the proxy always refuses an answer that would miss a shard: remove 'refuse_partial'");
  if (!KNOWN.includes(name)) {
    const suggested = nearest(
      name,
      KNOWN.map((known) => known.replaceAll("_", "-")),
    )?.replaceAll("-", "_");
    // After a mistyped separator, the key includes the value, which may be a password.
    const shown = name.replace(/([ \t:=]).*/s, "$1...");
    fail(key, `unknown setting '${shown}'${suggested === undefined ? "" : `: did you mean '${suggested}'?`}`);
  }
  if (name === "users") return { node };
  if (!LISTS.some((list) => list === name))
    return isScalar(node) && !isBlank(node)
      ? { node, value: valueOf(name, node) }
      : fail(key, `'${name}' has no value`);
  if (!isSeq(node) || !node.items.every((item) => isScalar(item)))
    return fail(key, `'${name}' must be a list of plain values, one per line`);
  return { node, items: node.items.map((item) => ({ text: textOf(item), node: item })) };
}
