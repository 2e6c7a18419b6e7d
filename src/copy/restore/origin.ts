// Finds out which cluster the backup of a recovery comes from, and from when. Only node IDs identify a cluster,
// because another cluster can have had the same addresses.
import type { StoredSource } from "../model.ts";
import { findAofs, readNodesConf } from "../source/stored/aof/discovery.ts";
import { StoredBackup } from "../source/stored/backup.ts";

interface Origin {
  /** The state that the source has, as a noun phrase. */
  readonly point: string;
  /** One sentence for each file that is not known to be from this cluster. */
  readonly warnings: readonly string[];
}

/**
 * @param paths the paths from which `source` was opened
 * @param memberIds the surviving and the lost nodes of the cluster
 */
export function findOrigin(
  source: StoredSource,
  paths: readonly string[],
  memberIds: readonly string[],
): Origin {
  const check = (path: string, ids: readonly string[] = []): string[] => {
    if (ids.some((id) => memberIds.includes(id))) return [];
    const evidence = ids.length === 0 ? "it records no node ID" : "none of its nodes is a member of this one";
    return [`${path} may be from another cluster: ${evidence}. Check the path.`];
  };
  if (source instanceof StoredBackup) {
    const { createdAt, files } = source.manifest;
    const ids = files.flatMap(({ nodeId }) => nodeId ?? []);
    return { point: `the backup of ${createdAt}`, warnings: check(paths[0]!, ids) };
  }
  const aofs = paths.flatMap(findAofs);
  if (aofs.length === 0) return { point: `the snapshot in ${paths[0]}`, warnings: check(paths[0]!) };
  return {
    point: "the last write in the AOFs",
    warnings: aofs.flatMap((aof) =>
      check(
        aof,
        readNodesConf(aof)?.nodes.map(({ id }) => id),
      ),
    ),
  };
}
