// Finds data files that an operator has put where `slotmesh host` or `slotmesh cluster` cannot use them.
import { printableLine } from "../../base/printable.ts";
import type { Config } from "../../config/config.ts";
import { absolute, exists, listDirectory, problemOf } from "../../io/disk.ts";
import { nodeDirectory } from "../../local-cluster/node-directories.ts";

const DATA_DIRECTIVES = ["dbfilename", "appendfilename", "appenddirname"] as const;

/**
 * Returns a warning for each file.
 * @param dir the directory that contains `node-1`, `node-2` and so on
 * @param nodes the number of nodes that must start empty. Those of `slotmesh cluster` may have data.
 */
export function findStrayData(config: Config, dir: string, nodes = 0): string[] {
  const known = new Set(DATA_DIRECTIVES.map((name) => config.path(name)));
  const warningsFor = (folder: string, problem: string): string[] => {
    let names: readonly string[] = [];
    problemOf(() => void (names = listDirectory(folder))); // the start reports a directory that it cannot use
    return names
      .filter((name) => known.has(name) || /^(?!temp-).*\.rdb$/.test(name))
      .map((name) =>
        printableLine(
          `${absolute(name, folder)} ${problem} load it with slotmesh restore once the cluster is ready.`,
        ),
      );
  };
  const unread = new Set([dir, ...(config.isDefault("dir") ? [] : [absolute(config.path("dir"))])]);
  const newNodes = Array.from({ length: nodes }, (_, i) => nodeDirectory(dir, i));
  return [
    ...[...unread].flatMap((folder) =>
      warningsFor(folder, "is not loaded, because each node has its own directory:"),
    ),
    ...newNodes
      .filter((folder) => !exists(absolute(config.path("cluster-config-file"), folder)))
      .flatMap((folder) =>
        warningsFor(
          folder,
          "belongs to no cluster, and a new node must be empty: move that node's directory aside, restart, and",
        ),
      ),
  ];
}
