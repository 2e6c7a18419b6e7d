// The manifest of a backup directory: its format, and its validation. A backup is complete once its manifest exists.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { parseRange } from "../../../admin/node-view.ts";
import { rangeText, type SlotRange } from "../../../base/slot-bitmap.ts";
import { OperatorError } from "../../../client/errors.ts";
import { digest } from "../../../io/hash.ts";
import { coverageProblem } from "../../deployment.ts";

export const MANIFEST_NAME = "manifest.json";
/** Becomes the manifest. It is created first and exclusively, so two backups cannot share a directory. */
export const DRAFT_NAME = "incomplete";
const FORMAT = "slotmesh-backup";
const FORMAT_VERSION = 2;

/** Only pinned databases need version 2: a reader of version 1 would take most of their keys for leftovers. */
const versionOf = ({ source }: Manifest): number => (source.pinsDatabases === true ? FORMAT_VERSION : 1);

/**
 * - `consistent-cut`: if write B began after write A was acknowledged, the backup does not have B without A.
 * - `per-shard`: each file is a point-in-time snapshot, and the files are from slightly different moments.
 */
export type Guarantee = "consistent-cut" | "per-shard";

/** Numbers of keys by database number. Empty databases are left out. */
export type KeyCounts = Readonly<Record<string, number>>;

/** The RDB file of one master. */
export interface BackupFile {
  readonly name: string;
  readonly address: string;
  /** Undefined for a single server. */
  readonly nodeId: string | undefined;
  /** The slots that the master owned. */
  readonly slots: readonly SlotRange[];
  /** The slots that the master was importing key by key. Their owners' files have keys of these slots too. */
  readonly importingSlots: readonly SlotRange[];
  /** The keys in `slots` and `importingSlots`. Keys of other slots are leftovers that no client could see. */
  readonly keys: KeyCounts;
  readonly sizeBytes: number;
  readonly sha256: string;
}

export interface Manifest {
  /** ISO 8601, in UTC. */
  readonly createdAt: string;
  readonly source: {
    readonly address: string;
    readonly isCluster: boolean;
    /** True if a file has keys of a pinned database, and otherwise absent. */
    readonly pinsDatabases?: true;
    /** Undefined if the server denied INFO. */
    readonly product: string | undefined;
    readonly version: string | undefined;
  };
  readonly guarantee: Guarantee;
  readonly files: readonly BackupFile[];
}

/** Covers every field and their order, but not the white space. It detects damage and edits, not forgery. */
const checksumOf = (body: object): string => digest("sha256", JSON.stringify(body));

export function formatManifest(manifest: Manifest): string {
  const files = manifest.files.map((file) => ({
    ...file,
    slots: file.slots.map(rangeText),
    importingSlots: file.importingSlots.map(rangeText),
  }));
  const body = { format: FORMAT, formatVersion: versionOf(manifest), ...manifest, files };
  return `${JSON.stringify({ ...body, checksum: checksumOf(body) }, undefined, 2)}\n`;
}

/** Throws an OperatorError that starts with `path`. */
export function parseManifest(text: string, path: string): Manifest & { readonly checksum: string } {
  try {
    const { checksum, ...body } = objectOf(JSON.parse(text), "its content");
    if (body.format !== FORMAT) throw new OperatorError("is not the manifest of a slotmesh backup");
    const version = countOf(body.formatVersion, "formatVersion");
    if (version > FORMAT_VERSION)
      throw new OperatorError(
        `has format version ${version}, and this release reads version ${FORMAT_VERSION}. Use a newer slotmesh.`,
      );
    if (checksum !== checksumOf(body))
      throw new OperatorError("does not match its checksum: it was edited or damaged. Use another backup.");
    const manifest = manifestOf(body);
    if (version !== versionOf(manifest)) throw invalid("formatVersion");
    return { ...manifest, checksum };
  } catch (error) {
    if (error instanceof OperatorError) throw new OperatorError(`${path} ${error.message}`);
    // Excessive nesting causes a RangeError.
    if (!(error instanceof SyntaxError || error instanceof RangeError)) throw error;
    throw new OperatorError(`${path} is not valid JSON: it is truncated or damaged. Use another backup.`);
  }
}

type Fields = Readonly<Record<string, unknown>>;

/** Text that is safe to print. */
const PRINTABLE = /^\P{C}{1,300}$/u;
/** Has no path separator, so a name cannot leave the directory. */
const FILE_NAME = /^\w[\w.-]{0,200}\.rdb$/;

function manifestOf(body: Fields): Manifest {
  const source = objectOf(body.source, "source");
  const { guarantee } = body;
  const { isCluster } = source;
  if (guarantee !== "consistent-cut" && guarantee !== "per-shard") throw invalid("guarantee");
  if (typeof isCluster !== "boolean") throw invalid("source.isCluster");
  const files = listOf(body.files, "files").map(fileOf);
  if (new Set(files.map(({ name }) => name)).size < files.length) throw invalid("the list of file names");
  if (files.length === 0 || coverageProblem(files, []) !== undefined)
    throw invalid("the assignment of slots to files");
  const importing = files.flatMap((file) => file.importingSlots).toSorted((a, b) => a.start - b.start);
  if (importing.some(({ start }, i) => i > 0 && start <= importing[i - 1]!.end))
    throw invalid("importingSlots");
  return {
    createdAt: textOf(body.createdAt, "createdAt", /^\d{4}-\d\d-\d\dT[\d:.]+Z$/),
    source: {
      address: textOf(source.address, "source.address"),
      isCluster,
      product: optionalTextOf(source.product, "source.product"),
      version: optionalTextOf(source.version, "source.version"),
      ...(source.pinsDatabases === true && { pinsDatabases: true }),
    },
    guarantee,
    files,
  };
}

function fileOf(value: unknown): BackupFile {
  const file = objectOf(value, "an entry of files");
  const keys = Object.entries(objectOf(file.keys, "keys")).map(([database, keyCount]) => [
    textOf(database, "a database number", /^(0|[1-9]\d{0,9})$/),
    countOf(keyCount, "a key count"),
  ]);
  return {
    name: textOf(file.name, "a file name", FILE_NAME),
    address: textOf(file.address, "address"),
    nodeId: optionalTextOf(file.nodeId, "nodeId"),
    slots: listOf(file.slots, "slots").map(rangeOf),
    importingSlots: listOf(file.importingSlots, "importingSlots").map(rangeOf),
    keys: Object.fromEntries(keys) as KeyCounts,
    sizeBytes: countOf(file.sizeBytes, "sizeBytes"),
    sha256: textOf(file.sha256, "sha256", /^[0-9a-f]{64}$/),
  };
}

function rangeOf(value: unknown): SlotRange {
  const range = parseRange(textOf(value, "a slot range", /^\d{1,5}(-\d{1,5})?$/));
  if (range.start > range.end || range.end >= SLOT_COUNT) throw invalid("a slot range");
  return range;
}

const invalid = (what: string): OperatorError => new OperatorError(`cannot be used: ${what} is invalid`);

function objectOf(value: unknown, what: string): Fields {
  if (typeof value !== "object" || value === null || Array.isArray(value)) throw invalid(what);
  return value as Fields;
}

function listOf(value: unknown, what: string): readonly unknown[] {
  if (!Array.isArray(value)) throw invalid(what);
  return value;
}

function textOf(value: unknown, what: string, pattern = PRINTABLE): string {
  if (typeof value !== "string" || !pattern.test(value)) throw invalid(what);
  return value;
}

const optionalTextOf = (value: unknown, what: string): string | undefined =>
  value === undefined ? undefined : textOf(value, what);

function countOf(value: unknown, what: string): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throw invalid(what);
  return value;
}
