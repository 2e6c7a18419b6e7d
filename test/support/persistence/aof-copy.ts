import { cpSync, existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { journalOf } from "../../../src/io/journal.ts";
import { partsOf } from "../../../src/log/aof-manifest.ts";
import type { Node } from "../../../src/server/node.ts";

/**
 * Copies a node's AOF into another data directory. Skips the files that a rewrite has replaced: the node
 * deletes them in the background, so they can disappear during the copy.
 */
export function copyAof(node: Node, directory: string): void {
  const { files } = node.aof;
  const parts = partsOf(files.manifest).map(({ name }) => name);
  const journals = parts.map(journalOf).filter((name) => existsSync(files.pathOf({ name })));
  mkdirSync(join(directory, "appendonlydir"), { recursive: true });
  for (const name of [`${files.name}.manifest`, ...parts, ...journals])
    cpSync(files.pathOf({ name }), join(directory, "appendonlydir", name));
}
