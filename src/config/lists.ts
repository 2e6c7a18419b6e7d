// Value types with their own syntax: save points, output buffer limits, event classes and others.
import { DATABASE_COUNT } from "../../assembly/abi.ts";
import { choices, ConfigError, type Kind, parseMemory, listWords, type Setting } from "./kinds.ts";

export interface SavePoint {
  readonly seconds: number;
  readonly changes: number;
}

/** `save 900 1 300 10`: pairs of seconds and changes. Lines accumulate. `""` disables snapshots. */
export const savePoints: Kind<readonly SavePoint[]> = {
  takesMultipleWords: true,
  replacesAtRunTime: true,
  parse(words, before) {
    const numbers = listWords(words);
    if (words.length === 1 && numbers.length === 0) return { value: [], text: "" };
    const points: SavePoint[] = [...(before?.value ?? [])];
    for (let i = 0; i < numbers.length; i += 2) {
      const seconds = numbers[i] ?? "";
      const changes = numbers[i + 1] ?? "";
      if (!/^[0-9]+$/.test(seconds) || !/^[0-9]+$/.test(changes) || Number(seconds) < 1) {
        throw new ConfigError("Invalid save parameters");
      }
      points.push({ seconds: Number(seconds), changes: Number(changes) });
    }
    return { value: points, text: points.map((point) => `${point.seconds} ${point.changes}`).join(" ") };
  },
  lines: ({ value }) =>
    value.length === 0 ? ['""'] : value.map(({ seconds, changes }) => `${seconds} ${changes}`),
};

export interface OutputLimit {
  /** A client that reaches this size is closed immediately. 0 = no limit. */
  readonly hardBytes: number;
  /** A client that stays above this size for `softSeconds` is closed. 0 = no limit. */
  readonly softBytes: number;
  readonly softSeconds: number;
}

export type OutputLimits = Readonly<Record<"normal" | "replica" | "pubsub", OutputLimit>>;

const LIMIT_CLASSES = { normal: "normal", slave: "replica", replica: "replica", pubsub: "pubsub" } as const;
const NO_LIMIT: OutputLimit = { hardBytes: 0, softBytes: 0, softSeconds: 0 };

/** `client-output-buffer-limit class hard soft seconds ...`. An omitted class keeps its limits. */
export const outputLimits: Kind<OutputLimits> = {
  takesMultipleWords: true,
  parse(words, before) {
    const parts = listWords(words);
    if (parts.length % 4 !== 0) {
      throw new ConfigError("Wrong number of arguments in buffer limit configuration.");
    }
    const limits = { ...(before?.value ?? { normal: NO_LIMIT, replica: NO_LIMIT, pubsub: NO_LIMIT }) };
    for (let i = 0; i < parts.length; i += 4) {
      const name = (parts[i] ?? "").toLowerCase();
      if (!Object.hasOwn(LIMIT_CLASSES, name)) {
        throw new ConfigError("Invalid client class specified in buffer limit configuration.");
      }
      const hard = parseMemory(parts[i + 1] ?? "");
      const soft = parseMemory(parts[i + 2] ?? "");
      const seconds = parts[i + 3] ?? "";
      if (hard === undefined || soft === undefined || !/^[0-9]+$/.test(seconds)) {
        throw new ConfigError("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
      }
      limits[LIMIT_CLASSES[name as keyof typeof LIMIT_CLASSES]] = {
        hardBytes: Number(hard),
        softBytes: Number(soft),
        softSeconds: Number(seconds),
      };
    }
    return { value: limits, text: limitLines(limits, "slave").join(" ") };
  },
  lines: ({ value }) => limitLines(value, "replica"),
};

function limitLines(limits: OutputLimits, replicaName: string): string[] {
  return (["normal", "replica", "pubsub"] as const).map((name) => {
    const { hardBytes, softBytes, softSeconds } = limits[name];
    return `${name === "replica" ? replicaName : name} ${hardBytes} ${softBytes} ${softSeconds}`;
  });
}

/** Three process scores, for master, replica and background child. */
export const oomScores: Kind<readonly number[]> = {
  takesMultipleWords: true,
  parse(parts) {
    if (parts.length !== 3) throw new ConfigError("wrong number of arguments");
    const value = parts.map(Number);
    if (!parts.every((part) => /^-?[0-9]+$/.test(part)) || value.some((score) => Math.abs(score) > 2000)) {
      throw new ConfigError("Invalid oom-score-adj-values, elements must be between -2000 and 2000.");
    }
    return { value, text: value.join(" ") };
  },
  lines: ({ text }) => [text],
};

/** Percentiles between 0 and 100, or an empty argument for none. */
export const percentiles: Kind<readonly number[]> = {
  takesMultipleWords: true,
  parse(words) {
    const parts = listWords(words);
    if (parts.some((part) => !/^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+|0x[0-9a-f]+)(e[+-]?[0-9]+)?$/i.test(part))) {
      throw new ConfigError("Invalid latency-tracking-info-percentiles parameters");
    }
    const value = parts.map(Number);
    if (value.some((share) => share < 0 || share > 100)) {
      throw new ConfigError("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
    }
    return { value, text: value.join(" ") };
  },
  lines: (setting) => [setting.text === "" ? '""' : setting.text],
};

/** Database numbers, or an empty argument for none. The value is sorted and has no duplicates. */
export const databaseNumbers: Kind<readonly number[]> = {
  takesMultipleWords: true,
  parse(words) {
    const parts = words.filter((word) => word !== "");
    if (parts.some((part) => !/^[0-9]+$/.test(part) || Number(part) >= DATABASE_COUNT)) {
      throw new ConfigError(
        `arguments must be database numbers between 0 and ${DATABASE_COUNT - 1}, separated by spaces`,
      );
    }
    const value = [...new Set(parts.map(Number))].toSorted((a, b) => a - b);
    return { value, text: value.join(" ") };
  },
  lines: ({ text }) => [text || '""'],
};

/** The event classes of `notify-keyspace-events` that `A` includes, in print order. Arrays (`a`) have no events here. */
const ALL_EVENTS = "g$lshzxetda";
const EVENT_CLASSES = `${ALL_EVENTS}nocKEmSTIV`;

export const eventClasses: Kind<string> = {
  parse(words): Setting<string> {
    const [word] = words;
    if (word === undefined || words.length > 1) throw new ConfigError("wrong number of arguments");
    const given = new Set(word.replaceAll("A", ALL_EVENTS));
    for (const char of given) {
      if (!EVENT_CLASSES.includes(char)) {
        throw new ConfigError("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.");
      }
    }
    const value = [...EVENT_CLASSES].filter((char) => given.has(char)).join("");
    // With `A`, Redis does not print `n`, `o` and `c`, although they stay enabled.
    const text = value.startsWith(ALL_EVENTS) ? value.replace(/^.*?dan?o?c?/, "A") : value;
    // Stored digests of `given` and `text` identify an unedited line, so this condition must not change.
    return /[ocSTIV]/.test(word) ? { value, text, given: word } : { value, text };
  },
  lines: ({ value }) => [`"${value.replace(ALL_EVENTS, "A")}"`],
};

/** The optional per-slot statistics. `yes` enables all of them. */
const SLOT_COUNTS = ["cpu", "net", "mem"] as const;
export type SlotCount = (typeof SLOT_COUNTS)[number];
const slotCountWords = choices(["no", "yes", ...SLOT_COUNTS], () => undefined);

/** `cluster-slot-stats-enabled cpu net`. */
export const slotCounts: Kind<readonly SlotCount[]> = {
  takesMultipleWords: true,
  parse(words) {
    const given: readonly string[] = slotCountWords.parse(words).value;
    const value = SLOT_COUNTS.filter((count) => given.includes("yes") || given.includes(count));
    const isAll = value.length === SLOT_COUNTS.length;
    return { value, text: isAll ? "yes" : value.join(" ") || "no" };
  },
  lines: ({ text }) => [text],
};
