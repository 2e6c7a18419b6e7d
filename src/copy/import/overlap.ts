// Refuses an import whose source and target share data. Addresses prove nothing, because a server can have several.
import { byteText } from "../../base/byte-text.ts";
import { addressText } from "../../client/address.ts";
import { type CommandLink, withLink, withLinks } from "../../client/command-link.ts";
import { ignoreErrorReply, ignoreNodeFailure, OperatorError } from "../../client/errors.ts";
import { readOptionalInfo } from "../../client/info.ts";
import { textOf } from "../../client/replies.ts";
import { pause } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import type { Deployment, CopiedShard } from "../deployment.ts";
import { NO_VALUES } from "../sinks.ts";
import { KeyReader } from "../source/key-reader.ts";
import { createReadingLink } from "../source/live/link.ts";
import type { Destination } from "../target/destination.ts";
import { MARKER_KEY } from "../target/marker.ts";
import type { Sides } from "./model.ts";

/** The time that the marker gets to reach a replica of the target. */
const REPLICATION_WAIT_MS = 2000;

interface Identity {
  readonly link: CommandLink;
  /** Addresses and IDs. A replica has the replication ID of its master. */
  readonly names: readonly string[];
  readonly hasRunId: boolean;
}

export async function refuseOverlap(source: Deployment, target: Deployment): Promise<void> {
  const shards = [...source.shards, ...target.shards];
  const openings = shards.map((shard) => createReadingLink(shard.target));
  await withLinks(openings, async (links) => {
    const sources = await Promise.all(links.map((link, i) => identityOf(shards[i]!, link)));
    const targets = sources.splice(source.shards.length);
    for (const from of sources)
      for (const to of targets) if (await isSameData(from, to)) throw overlapError(source, target);
  });
}

function overlapError(source: Deployment, target: Deployment): OperatorError {
  const relation =
    source.isCluster && target.isCluster
      ? "belong to the same cluster"
      : "are the same server, or one replicates the other";
  return new OperatorError(
    `the source ${addressText(source.entry)} and the target ${addressText(target.entry)} ${relation}. Choose another target.`,
  );
}

/** Detects a proxy, which hides the IDs of its servers. Call it after the marker is stored, before any other write. */
export async function refuseVisibleMarker(
  { source, decoder }: Sides,
  destination: Destination,
): Promise<void> {
  if (await isAnonymousReplica(source)) await pause(REPLICATION_WAIT_MS);
  const reader = new KeyReader(source, decoder);
  let found: string | undefined;
  await reader
    .read(0, [MARKER_KEY], {
      ...NO_VALUES,
      wants: () => true,
      string: (_, value) => (found = byteText(value)),
    })
    // The user may lack access to that key. Any other failure recurs when the source is read.
    .catch(ignoreNodeFailure)
    .finally(() => reader.close());
  if (found !== destination.markerText) return;
  await destination.release();
  throw new OperatorError(
    "a write to the target has appeared on the source, so both addresses lead to the same data. Nothing was copied. Choose another target.",
  );
}

/** Without INFO, a replica does not name its master, which may be the target. */
async function isAnonymousReplica({ entry, isCluster, shards }: Deployment): Promise<boolean> {
  if (isCluster || shards[0]!.product !== undefined) return false;
  const hello = await withLink(createReadingLink(entry), (link) =>
    link.ask("HELLO", 2).catch(ignoreErrorReply),
  );
  return fieldsOf(hello).get("role") === "replica";
}

async function identityOf(
  { nodeId, address, proxyRemedy }: CopiedShard,
  link: CommandLink,
): Promise<Identity> {
  // On a pinned database, a proxy reports the IDs of the owner, which has other databases too.
  if (proxyRemedy !== undefined) return { link, names: [address], hasRunId: false };
  const runId = (await readOptionalInfo(link, "server")).get("run_id");
  const replId = (await readOptionalInfo(link, "replication")).get("master_replid");
  // A proxy or a managed server may report a placeholder.
  const ids = [nodeId, runId, replId].filter((id): id is string => /^(?!0+$)[0-9a-f]{40}$/.test(id ?? ""));
  return { link, names: [address, ...ids], hasRunId: nodeId !== undefined || runId !== undefined };
}

async function isSameData(source: Identity, target: Identity): Promise<boolean> {
  if (source.names.some((name) => target.names.includes(name))) return true;
  if (source.hasRunId && target.hasRunId) return false;
  return (await isListedOn(source.link, target.link)) || (await isListedOn(target.link, source.link));
}

/** For users who may not run INFO: names one connection, and looks for it in the other server's client list. */
async function isListedOn(named: CommandLink, other: CommandLink): Promise<boolean> {
  const name = `slotmesh-import-${randomHex(16)}`;
  const [, id] = await named.pipeline([
    ["CLIENT", "SETNAME", name],
    ["CLIENT", "ID"],
  ]);
  const clients = typeof id === "number" ? await other.askRaw("CLIENT", "LIST", "ID", id) : null;
  return clients instanceof Uint8Array && textOf(clients).includes(name);
}
