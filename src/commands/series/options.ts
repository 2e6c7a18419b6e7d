// Parses the options that set up a series, and writes them for propagation.
import {
  DUPLICATE_POLICIES,
  type Label,
  MAX_CHUNK_BYTES,
  MIN_CHUNK_BYTES,
  type SeriesSettings,
} from "../../engine/series/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import { fail, type Words } from "./words.ts";

type Changes = Partial<SeriesSettings>;

/** By the name of an option, the parser of the words that follow it. The order decides which error a request gets. */
const OPTIONS: Readonly<Record<string, (words: Words, at: number) => Changes>> = {
  labels(words, at) {
    const labels: Label[] = [];
    for (let i = at; i + 1 < words.count; i += 2) {
      const [name, value] = [words.texts[i]!, words.texts[i + 1]!];
      if (name === "" || value === "" || /[(),]/.test(value)) fail("Couldn't parse LABELS");
      labels.push([name, value]);
    }
    return { labels };
  },
  retention(words, at) {
    const retentionMs = words.integer(at) ?? fail("Couldn't parse RETENTION");
    if (retentionMs < 0n) throw new ReplyError("TSDB: Couldn't parse RETENTION");
    return { retentionMs };
  },
  chunk_size(words, at) {
    const chunkBytes = Number(words.integer(at) ?? fail("Couldn't parse CHUNK_SIZE"));
    if (chunkBytes < MIN_CHUNK_BYTES || chunkBytes > MAX_CHUNK_BYTES || chunkBytes % 8 !== 0)
      fail(
        `CHUNK_SIZE value must be a multiple of 8 in the range [${MIN_CHUNK_BYTES} .. ${MAX_CHUNK_BYTES}]`,
      );
    return { chunkBytes };
  },
  compressed: () => ({ isCompressed: true }),
  uncompressed: () => ({ isCompressed: false }),
  encoding(words, at) {
    const name = words.required(at);
    if (name !== "compressed" && name !== "uncompressed") fail("unknown ENCODING parameter");
    return { isCompressed: name === "compressed" };
  },
  duplicate_policy(words, at) {
    if (at === words.count) fail("Couldn't parse DUPLICATE_POLICY");
    return {
      policy: DUPLICATE_POLICIES.find((name) => name === words.names[at]) ?? fail("Unknown DUPLICATE_POLICY"),
    };
  },
  ignore(words, at) {
    const ignoredTimeMs = words.integer(at) ?? fail("Couldn't parse IGNORE");
    const ignoredValue = words.double(at + 1) ?? fail("Couldn't parse IGNORE");
    if (ignoredTimeMs < 0n || ignoredValue < 0) fail("IGNORE arguments cannot be negative");
    return { ignoredTimeMs, ignoredValue };
  },
};

/** Returns the settings that the words from the index `from` on name. */
export function parseSettings(words: Words, from: number): Changes {
  const changes: Changes = {};
  for (const [name, parse] of Object.entries(OPTIONS)) {
    const at = words.indexOf(name, from);
    if (at !== undefined) Object.assign(changes, parse(words, at + 1));
  }
  return changes;
}

/** Returns every option, so that the directives of a replica have no effect. */
export function wordsOfSettings(settings: SeriesSettings): string[] {
  const { retentionMs, isCompressed, chunkBytes, policy, ignoredTimeMs, ignoredValue, labels } = settings;
  const options = [
    ["RETENTION", retentionMs],
    ["ENCODING", isCompressed ? "COMPRESSED" : "UNCOMPRESSED"],
    ["CHUNK_SIZE", chunkBytes],
    ["DUPLICATE_POLICY", policy],
    ["IGNORE", ignoredTimeMs, ignoredValue],
    ["LABELS", labels.flat()],
  ];
  return options.flat(2).map(String);
}
