// The value of `ts-compaction-policy`: rules such as `avg:1M:7d`, separated by semicolons. A rule has an aggregator, the
// duration of a bucket, the retention of the destination, and an optional alignment.
import { AGGREGATORS, type DefaultRule, MAX_TIME } from "../engine/series/model.ts";
import { anyBytes, ConfigError, type Kind } from "./kinds.ts";

const MAX_RULES = 256;
/** Largest first. `m` is a millisecond, and `M` a minute. */
const UNITS_MS = { d: 86_400_000n, h: 3_600_000n, M: 60_000n, s: 1000n, m: 1n } as const;

function parseDuration(text = ""): bigint | undefined {
  const [, digits, unit = ""] = /^(\d{1,19})([dhmsDHMS])$/.exec(text) ?? [];
  if (digits === undefined) return undefined;
  const ms = BigInt(digits) * UNITS_MS[(unit === "M" ? unit : unit.toLowerCase()) as keyof typeof UNITS_MS];
  return ms <= MAX_TIME ? ms : undefined;
}

function durationText(ms: bigint): string {
  const [unit, unitMs] = Object.entries(UNITS_MS).find(([, size]) => ms % size === 0n)!;
  return `${ms / unitMs}${unit}`;
}

function parseRule(text: string): DefaultRule {
  const [name = "", bucket, retention, alignment = "0m", ...rest] = text.split(":");
  const aggregator = AGGREGATORS.find((each) => each === name.toLowerCase());
  const [bucketMs, retentionMs, alignmentMs] = [bucket, retention, alignment].map(parseDuration);
  if (!aggregator || !bucketMs || retentionMs === undefined || alignmentMs === undefined || rest.length > 0)
    throw new ConfigError("a rule must be aggregator:bucket:retention[:alignment], such as avg:1M:7d");
  return { aggregator, bucketMs, retentionMs, alignmentMs };
}

const ruleText = ({ aggregator, bucketMs, retentionMs, alignmentMs }: DefaultRule): string =>
  [
    aggregator,
    ...[bucketMs, retentionMs, ...(alignmentMs === 0n ? [] : [alignmentMs])].map(durationText),
  ].join(":");

export function compactionPolicy(): Kind<readonly DefaultRule[]> {
  const word = anyBytes();
  return {
    parse(words) {
      const rules = word.parse(words).value.split(";").filter(Boolean).map(parseRule);
      const destinations = new Set(rules.map((rule) => ruleText({ ...rule, retentionMs: 0n })));
      if (destinations.size < rules.length) throw new ConfigError("two rules have the same destination");
      if (rules.length > MAX_RULES) throw new ConfigError(`a series can have at most ${MAX_RULES} rules`);
      return { value: rules, text: rules.map(ruleText).join(";") };
    },
    lines: ({ text }) => word.lines({ value: text, text }),
  };
}
