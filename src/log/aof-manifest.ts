// Parses and formats the manifest of a multi-part AOF. The AOF consists of a base file (a snapshot),
// incremental files (the writes since the snapshot) and history files (obsolete, waiting to be deleted). The
// manifest has one line per file:
//
//   file appendonly.aof.2.base.rdb seq 2 type b
//   file appendonly.aof.1.incr.aof seq 1 type h
//   file appendonly.aof.2.incr.aof seq 2 type i
//
// File names are binary strings with one character per byte (see base/byte-text.ts).
import { quote, quoteIfNeeded, splitWords } from "../base/words.ts";

export interface AofPart {
  readonly name: string;
  readonly seq: number;
}

export interface AofManifest {
  readonly base: AofPart | undefined;
  readonly history: readonly AofPart[];
  /** Incremental files, oldest first. */
  readonly increments: readonly AofPart[];
  /** The most recently assigned sequence numbers. */
  readonly baseSeq: number;
  readonly incrementSeq: number;
}

export const NO_FILES: AofManifest = {
  base: undefined,
  history: [],
  increments: [],
  baseSeq: 0,
  incrementSeq: 0,
};

/** An invalid manifest. The message gives the cause and the line. */
export class ManifestError extends Error {
  override readonly name = "ManifestError";
}

/**
 * Content of a manifest that lists no files. It contains a comment, because both slotmesh and redis-server
 * reject a manifest of zero bytes.
 */
const EMPTY_MANIFEST_TEXT = "# no files yet\n";

/** Maximum line length in bytes, including the newline. Same as in redis-server. */
const LINE_LIMIT = 1024;

/** Parses a manifest. Throws ManifestError. */
export function parseManifest(text: string): AofManifest {
  if (text === "") throw new ManifestError("Found an empty AOF manifest");
  let manifest = NO_FILES;
  const lines = text.split("\n");
  const last = lines.pop();
  for (const [index, line] of lines.entries()) {
    if (!line.startsWith("#")) manifest = withLine(manifest, line, index + 1);
  }
  if (last !== "" && last?.startsWith("#") === false)
    throw lineError(lines.length + 1, "The last line does not end with a newline", last);
  return manifest;
}

function withLine(manifest: AofManifest, line: string, number: number): AofManifest {
  const fail = (reason: string): ManifestError => lineError(number, reason, line);
  if (line.length >= LINE_LIMIT) throw fail("The AOF manifest file contains too long line");
  const words = splitWords(line);
  if (words === undefined || words.length < 6 || words.length % 2 !== 0)
    throw fail("Invalid AOF manifest file format");
  const values = new Map<string, string>();
  for (let i = 0; i < words.length; i += 2) values.set(words[i]!.toLowerCase(), words[i + 1]!);
  const name = values.get("file") ?? "";
  const seq = Number(/^\d{1,15}$/.exec(values.get("seq") ?? "")?.[0] ?? 0);
  if (name === "" || seq === 0) throw fail("Invalid AOF manifest file format");
  if (/[/\\\0]/.test(name) || name === "." || name === "..")
    throw fail("File can't be a path, just a filename");
  const part = { name, seq };
  switch (values.get("type")?.[0]) {
    case "b":
      if (manifest.base !== undefined) throw fail("Found duplicate base file information");
      return { ...manifest, base: part, baseSeq: seq };
    case "h":
      return { ...manifest, history: [...manifest.history, part] };
    case "i":
      if (seq <= manifest.incrementSeq) throw fail("Found a non-monotonic sequence number");
      return { ...manifest, increments: [...manifest.increments, part], incrementSeq: seq };
    case undefined:
      throw fail("Invalid AOF manifest file format");
    default:
      throw fail("Unknown AOF file type");
  }
}

function lineError(line: number, reason: string, text: string): ManifestError {
  return new ManifestError(`line ${line}: ${reason}: ${quote(text.slice(0, 100))}`);
}

export function formatManifest({ base, history, increments }: AofManifest): string {
  const lineOf = ({ name, seq }: AofPart, type: string): string =>
    `file ${quoteIfNeeded(name)} seq ${seq} type ${type}\n`;
  const lines = [
    ...(base === undefined ? [] : [lineOf(base, "b")]),
    ...history.map((part) => lineOf(part, "h")),
    ...increments.map((part) => lineOf(part, "i")),
  ];
  return lines.length === 0 ? EMPTY_MANIFEST_TEXT : lines.join("");
}

/** Returns the files that contain the data, in load order. */
export function partsOf({ base, increments }: AofManifest): readonly AofPart[] {
  return base === undefined ? increments : [base, ...increments];
}

/**
 * Returns the name and sequence number of the next base file.
 * @param name the value of `appendfilename`
 */
export function nextBase({ baseSeq }: AofManifest, name: string, isRdb: boolean): AofPart {
  return { name: `${name}.${baseSeq + 1}.base.${isRdb ? "rdb" : "aof"}`, seq: baseSeq + 1 };
}

export function nextIncrement({ incrementSeq }: AofManifest, name: string): AofPart {
  return { name: `${name}.${incrementSeq + 1}.incr.aof`, seq: incrementSeq + 1 };
}

export function withIncrement(manifest: AofManifest, increment: AofPart): AofManifest {
  return { ...manifest, increments: [...manifest.increments, increment], incrementSeq: increment.seq };
}

/**
 * Returns the manifest after a rewrite. The new base file replaces the old base file and the old incremental
 * files, and the replaced files become history files.
 * @param following the incremental file that was opened when the rewrite started, if any; this file stays in
 * use
 */
export function withBase(manifest: AofManifest, base: AofPart, following: AofPart | undefined): AofManifest {
  const past = manifest.increments.filter(({ seq }) => seq !== following?.seq);
  return {
    ...manifest,
    base,
    baseSeq: base.seq,
    history: [...past, ...(manifest.base === undefined ? [] : [manifest.base]), ...manifest.history],
    increments: following === undefined ? [] : [following],
    incrementSeq: following?.seq ?? manifest.incrementSeq,
  };
}

export function withoutHistory(manifest: AofManifest): AofManifest {
  return { ...manifest, history: [] };
}

/**
 * Returns a manifest without files. Sequence numbers are kept, so that the name of a file that is still being
 * deleted is not reused.
 */
export function withoutFiles({ baseSeq, incrementSeq }: AofManifest): AofManifest {
  return { ...NO_FILES, baseSeq, incrementSeq };
}
