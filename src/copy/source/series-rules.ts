// Finds the compaction rules in the RDB value of a time series. assembly/modules/series/ describes the fields.
import { RDB_MODULE_DOUBLE, RDB_MODULE_TEXT, RDB_TYPE_MODULE } from "../../../assembly/rdb/format.ts";
import { mayHaveRules } from "../../admin/type-support.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { keyText } from "../../rdb/errors.ts";
import { SERIES_TYPE } from "../../rdb/module-types.ts";
import type { RdbCodec } from "../../rdb/sink.ts";
import { moduleTypeName } from "../../rdb/unsupported.ts";
import { type Parse, ValueParser } from "../../rdb/value-parser.ts";
import type { RawReply } from "../../resp/reply-reader.ts";
import type { CopiedShard } from "../deployment.ts";
import type { KeySink } from "../model.ts";

/** Returns true for a DUMP payload of Redis with a time series, which never includes compaction rules. */
export const omitsRules = (
  payload: RawReply | undefined,
  { product }: Pick<CopiedShard, "product">,
): boolean =>
  product !== "slotmesh" &&
  payload instanceof Uint8Array &&
  payload[0] === RDB_TYPE_MODULE &&
  moduleTypeName(payload.subarray(1)) === SERIES_TYPE.name;

/** @param info the reply to TS.INFO for a key whose payload omits the rules */
export function reportOmittedRules(key: Uint8Array, info: RawReply, sink: KeySink): void {
  if (mayHaveRules(info))
    sink.loss?.(
      `Redis leaves the compaction rules of ${keyText(key)} out of DUMP. Copy them with PSYNC or from an RDB file, or repeat TS.CREATERULE on the target.`,
    );
}

/** The numbers from the retention to the duplicate policy. */
const SETTING_FIELDS = 7;
/** The two limits of IGNORE. */
const IGNORE_FIELDS = 2;

/**
 * Returns the destination key of each rule.
 * @param value a series that the engine has accepted, starting with its module ID
 */
export function ruleDestinations(value: Uint8Array, codec: RdbCodec): Uint8Array[] {
  const destinations: Uint8Array[] = [];
  new ValueParser(function* (input): Parse {
    const next = (): Parse<number | Uint8Array> => readField(input, codec);
    const skip = function* (fields: number): Parse {
      for (let i = 0; i < fields; i++) yield* next();
    };
    yield* input.length();
    yield* skip(1 + SETTING_FIELDS); // the first field is the key
    const hasSource = (yield* next()) !== 0;
    yield* skip(Number(hasSource) + IGNORE_FIELDS);
    yield* skip(2 * Number(yield* next())); // the labels
    // The state of a rule varies with its aggregator, but the destination is its only string.
    for (const rules = Number(yield* next()); destinations.length < rules;) {
      const field = yield* next();
      if (typeof field !== "number") destinations.push(new Uint8Array(field));
    }
  }).feed(value);
  return destinations;
}

/** Returns NaN for a double. */
function* readField(input: ValueParser, codec: RdbCodec): Parse<number | Uint8Array> {
  const opcode = yield* input.length();
  if (opcode === RDB_MODULE_TEXT) {
    const head = yield* input.stringHead();
    return "integer" in head ? bytesOf(String(head.integer)) : yield* input.text(head, codec);
  }
  if (opcode !== RDB_MODULE_DOUBLE) return yield* input.length();
  yield* input.bytes(8);
  return NaN;
}
