// Creates the per-node directories (`node-1`, `node-2`, ...) and configuration files of a local cluster.
import { bytesOf, fromUnicode } from "../base/byte-text.ts";
import { quote } from "../base/words.ts";
import { fileText } from "../config/file-text.ts";
import { absolute, exists, listDirectory, makeDirectory, replaceFile } from "../io/disk.ts";
import { StartError } from "../io/serving/start-error.ts";
import { readEditedFile } from "../io/files/edited-file.ts";

export const nodeDirectory = (dir: string, index: number): string => absolute(`node-${index + 1}`, dir);

/**
 * Returns the directories of `count` nodes, creating them if necessary. Throws a StartError if `dir` contains
 * a cluster of a different size, or a DiskError if it is unusable.
 */
export function makeNodeDirectories(dir: string, count: number): readonly string[] {
  const found = listDirectory(dir).filter((name) => /^node-\d+$/.test(name)).length;
  if (found > 0 && found !== count) {
    throw new StartError(
      `${dir} contains a cluster of ${found} nodes, but ${count} were requested: change the node count or use another directory`,
    );
  }
  const dirs = Array.from({ length: count }, (_, i) => nodeDirectory(dir, i));
  for (const each of dirs) makeDirectory(each);
  return dirs;
}

/**
 * Creates or updates the redis.conf in a node's directory, and returns its path. The file starts with an
 * `include` of the shared configuration file, and keeps any lines that CONFIG REWRITE has added. Throws a
 * DiskError.
 * @param shared absolute path of the configuration file that all nodes share
 */
export function makeNodeConfiguration(dir: string, shared: string | undefined): string {
  const path = `${dir}/redis.conf`;
  const fileExists = exists(path);
  const before = fileExists ? fileText(readEditedFile(path)) : "";
  const own = before.startsWith("include ") ? before.slice(before.indexOf("\n") + 1) : before;
  const updated = shared === undefined ? own : `include ${quote(fromUnicode(shared))}\n${own}`;
  if (updated !== before || !fileExists) replaceFile(path, bytesOf(updated));
  return path;
}
