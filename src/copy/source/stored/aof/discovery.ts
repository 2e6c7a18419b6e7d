// Finds the AOFs at or below a path, and the cluster state of the nodes that wrote them.
import { basename, dirname, join } from "node:path";
import { byteText } from "../../../../base/byte-text.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { type NodesConf, NodesConfError, parseNodesConf } from "../../../../cluster/nodes-conf.ts";
import {
  absolute,
  exists,
  InputFile,
  isDirectory,
  isFile,
  listDirectory,
  readText,
} from "../../../../io/disk.ts";
import { readJournal } from "../../../../io/journal.ts";
import { isBucketUrl } from "../../../bucket-url.ts";
import { DRAFT_NAME, MANIFEST_NAME } from "../manifest.ts";

export const MANIFEST_SUFFIX = ".manifest";
/** Reaches `copies/host-a/node-1/appendonlydir` from `copies`. */
const MAX_DEPTH = 3;
const PART_NAME = /\.\d+\.(base|incr)\.aof$/;
/** A command, an annotation, or the AUX field that marks an RDB as the start of an AOF. */
const SINGLE_FILE_START = /^[*#]|aof-(preamble|base)/;
/** Includes the manifest that Redis is writing, file system snapshots, and the `._` files that macOS adds to copies. */
const IGNORED_NAME = /^(\.|temp-.*\.(aof|manifest)$|lost\+found$)/;
const HEAD_BYTES = 256;

/** Returns the path of each manifest and each single-file AOF. Throws DiskError. */
export function findAofs(path: string): string[] {
  if (isBucketUrl(path)) return [];
  return isAof(path) ? [path] : findBelow(path, MAX_DEPTH);
}

function findBelow(directory: string, depth: number): string[] {
  const names = isDirectory(directory) ? listDirectory(directory) : [];
  if (names.includes(MANIFEST_NAME) || names.includes(DRAFT_NAME)) return []; // a backup
  const paths = names.filter((name) => !IGNORED_NAME.test(name)).map((name) => join(directory, name));
  const below = depth === 0 ? [] : paths.flatMap((path) => findBelow(path, depth - 1));
  // A node ignores a single-file AOF once it has a manifest.
  const isReplaced = (path: string): boolean =>
    below.some((other) => dirname(dirname(other)) === dirname(path) && other.endsWith(MANIFEST_SUFFIX));
  return [...paths.filter((path) => isAof(path) && !isReplaced(path)), ...below];
}

function isAof(path: string): boolean {
  if (!isFile(path)) return false;
  if (path.endsWith(MANIFEST_SUFFIX)) return true;
  if (!path.endsWith(".aof") || PART_NAME.test(path) || exists(path + MANIFEST_SUFFIX)) return false;
  using file = new InputFile(path);
  return SINGLE_FILE_START.test(byteText(file.readAt(0, HEAD_BYTES)));
}

/** Returns the `dir` of the server that has written a manifest or a data file. */
export const directoryOf = (path: string): string =>
  absolute(path.endsWith(MANIFEST_SUFFIX) ? "../.." : "..", path);

/** Returns undefined if the node's directory has no nodes.conf. Throws an OperatorError or a DiskError. */
export function readNodesConf(aofPath: string): NodesConf | undefined {
  const directory = directoryOf(aofPath);
  const name = basename(aofPath, MANIFEST_SUFFIX);
  // See server/persistence/data-file-name.ts for the nodes that share a directory.
  const lock = join(directory, `${name}.lock`);
  const owner = isFile(lock) ? basename(readText(lock).split("\n")[0]!) : "";
  const names = listDirectory(directory).filter((each) => each.endsWith(".conf") || each === owner);
  const usual = names.filter((each) => each.startsWith("nodes"));
  const found =
    names.find((each) => each === owner || name.endsWith(`-${basename(each, ".conf")}.aof`)) ??
    (usual.length === 1 ? usual[0] : undefined);
  if (found === undefined) return undefined;
  const path = join(directory, found);
  try {
    const text = isFile(path) ? readText(path) : "";
    const conf = parseNodesConf(readJournal(path, text) ?? text);
    return conf.nodes.length > 0 ? conf : undefined;
  } catch (error) {
    if (!(error instanceof NodesConfError)) throw error;
    throw new OperatorError(
      `${path} is damaged (${error.message}). Use a copy of the node's directory without it.`,
    );
  }
}
