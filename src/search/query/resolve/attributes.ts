// Interprets the attributes in `=>{$name: value}`.
import { lowerAscii } from "../../../base/ascii.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { parseNumeric } from "../../analysis/numbers.ts";
import { echo } from "../errors.ts";
import { slopOf } from "../options.ts";
import type { Attribute } from "../syntax/tree.ts";
import type { Bindings } from "./bindings.ts";

export interface Attributes {
  weight: number;
  isPhonetic?: boolean;
  slop?: number;
  isInOrder?: boolean;
  distanceName?: string;
  /** The attributes that are also options of a KNN clause. */
  readonly vectorOptions: Attribute[];
}

const VECTOR_OPTIONS = new Set([
  "ef_runtime",
  "epsilon",
  "hybrid_policy",
  "batch_size",
  "shard_k_ratio",
  "search_window_size",
  "search_buffer_capacity",
  "use_search_history",
]);

export function readAttributes(
  bindings: Bindings,
  list: readonly Attribute[],
  isForVector: boolean,
): Attributes {
  const attributes: Attributes = { weight: 1, vectorOptions: [] };
  for (const attribute of list) {
    const name = lowerAscii(attribute.name);
    const value = bindings.text(attribute.value);
    const invalid = (): ReplyError =>
      new ReplyError(`Invalid value (${echo(value)}) for \`${echo(attribute.name)}\``);
    if (value === "") throw invalid();
    if (name === "weight") {
      attributes.weight = parseNumeric(value);
      if (!(attributes.weight >= 0 && attributes.weight < Infinity)) throw invalid();
    } else if (name === "slop") {
      if (!/^(?:-1|\d+)$/.test(value)) throw invalid();
      attributes.slop = slopOf(Number(value));
    } else if (name === "phonetic" || name === "inorder") {
      if (!/^(?:true|false|1|0)$/i.test(value)) throw invalid();
      attributes[name === "phonetic" ? "isPhonetic" : "isInOrder"] = /^[t1]/i.test(value);
    } else if (isForVector && name === "yield_distance_as") {
      attributes.distanceName = value;
    } else if (isForVector && VECTOR_OPTIONS.has(name)) {
      attributes.vectorOptions.push(attribute);
    } else {
      throw new ReplyError(`Invalid attribute ${echo(attribute.name)}`);
    }
  }
  return attributes;
}
