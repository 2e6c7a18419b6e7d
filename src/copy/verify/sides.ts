// Opens a side of the comparison: stored data, or a live deployment, which is read with SCAN.
import type { OperatorUi } from "../../admin/operator-ui.ts";
import type { Target } from "../../client/resp-client.ts";
import { withClocks } from "../clocks.ts";
import { readDatasetBytes } from "../connected-masters.ts";
import { type Deployment, deploymentText, surveyDeployment } from "../deployment.ts";
import { readKeyStats, totalKeys } from "../import/key-stats.ts";
import { Selection } from "../selection.ts";
import { KeyReader } from "../source/key-reader.ts";
import { readLibraries } from "../source/live/libraries.ts";
import { withLiveMasters } from "../source/live/masters.ts";
import { scanSource } from "../source/scan.ts";
import type { StopPoint } from "../source/stored/aof/cut.ts";
import { openPaths } from "../source/stored/open.ts";
import type { ValueDecoder } from "../source/values.ts";
import type { Side } from "./model.ts";
import { mayHaveIndexes, readIndexes } from "../source/live/indexes.ts";

const KEYS_PER_READ = 1000;

/** A backup directory, an RDB file, AOFs or an `s3://` URL, or any node of a deployment. */
export type Place =
  { readonly path: string; readonly stop?: StopPoint | undefined } | { readonly server: Target };

/** Rejects with an OperatorError. Leaves no connection open. */
export async function openSide(
  place: Place,
  selection: Selection,
  decoder: ValueDecoder,
  ui: OperatorUi,
): Promise<Side> {
  if ("path" in place) {
    const stop = place.stop && { ...place.stop, skippedDatabases: selection.options.skippedDatabases };
    const source = await openPaths([place.path], stop, decoder, ui);
    return { description: source.description, source, selection };
  }
  const deployment = await withClocks(await surveyDeployment(place.server, { allowsUnassigned: true }));
  const indexes = selection.includesLibraries
    ? await withLiveMasters(
        deployment,
        async ({ all }) => (await readIndexes(all)) ?? ((await mayHaveIndexes(all[0]!)) ? undefined : []),
      )
    : [];
  return {
    description: deploymentText(deployment),
    masters: deployment.shards.map(({ nodeId, address }) => nodeId ?? address),
    shards: deployment.shards,
    indexNames: indexes && selection.targetIndexes(indexes),
    source: scanSource(deployment, decoder, selection),
    selection,
    datasetBytes: selection.includesAllKeys ? await readDatasetBytes(deployment) : 0,
    totalKeys: selection.includesAllKeys ? undefined : totalKeys(await readKeyStats(deployment)),
    unevenLibraries: () => unevenLibraries(deployment),
    async readKeys(database, keys, sink) {
      using reader = new KeyReader(deployment, decoder);
      for (let at = 0; at < keys.length; at += KEYS_PER_READ)
        await reader.read(database, keys.slice(at, at + KEYS_PER_READ), sink);
    },
  };
}

/** Masters do not propagate functions to each other, and a scan does not report which masters have a library. */
async function unevenLibraries(deployment: Deployment): Promise<string[]> {
  if (!deployment.isCluster) return [];
  const lists = await withLiveMasters(deployment, ({ all }) =>
    Promise.all(all.filter(({ shard }) => shard.slots.length > 0).map((master) => readLibraries([master]))),
  );
  return lists
    .flatMap((list) => Array.from(list ?? []))
    .filter(([code]) => lists.some((list) => !list?.has(code)))
    .map(([, name]) => name);
}

/** Side B keeps its database numbers. A skipped database counts there if side A maps another database to it. */
export function selectionOfB({ options }: Selection): Selection {
  const skippedDatabases = new Set(options.skippedDatabases);
  for (const database of options.mappedDatabases?.values() ?? []) skippedDatabases.delete(database);
  return new Selection({ ...options, mappedDatabases: new Map(), skippedDatabases });
}
