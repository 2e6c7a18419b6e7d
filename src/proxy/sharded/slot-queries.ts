// Asks the nodes of a cluster about their own slots and the keys in them, as the pool's user.
import { waitAtMost } from "../../io/clock.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import { readReply } from "../../resp/reply-reader.ts";
import { type OwnSlots, readOwnSlots } from "../routing/slot-scan.ts";
import type { ShardLink } from "../upstream/link.ts";
import { DEFAULT_PROFILE } from "../upstream/profile.ts";
import { bulksOf, errorText, isError, sendRequest } from "../upstream/reply-collector.ts";
import type { ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";

const ALL_KEYS = 1_000_000_000;
const SLOTLESS_WAIT_MS = 1000;

export interface NodeSlots {
  readonly shard: ProxyShard;
  readonly local: OwnSlots;
}

/** Rejects with a ReplyError on an error reply. */
export async function queryOn(link: ShardLink, request: readonly Part[]): Promise<Uint8Array> {
  const reply = await sendRequest(link, encodeRequest(request));
  if (isError(reply)) throw new ReplyError(errorText(reply));
  return reply;
}

export const query = (shard: ProxyShard, ...request: readonly Part[]): Promise<Uint8Array> =>
  queryOn(shard.link(DEFAULT_PROFILE, 0), request);

export const fetchOwnSlots = async (shard: ProxyShard): Promise<OwnSlots> =>
  readOwnSlots(String(readReply(await query(shard, "CLUSTER", "NODES"))));

export const fetchKeysInSlot = async (shard: ProxyShard, slot: number): Promise<readonly string[]> =>
  bulksOf(await query(shard, "CLUSTER", "GETKEYSINSLOT", slot, ALL_KEYS));

/** Returns the node at an address from CLUSTER NODES. */
export const nodeAt = ({ redirects }: ShardSet, address: string): ProxyShard | undefined =>
  redirects?.followRedirect(`ASK 0 ${address}`)?.shard;

/**
 * Returns the masters that own no slot but import one. After a cancelled migration, no other node shows that they have
 * keys. A master without slots that does not answer is skipped: it is usually a former master that has crashed.
 */
export async function fetchSlotlessImporters(
  set: ShardSet,
  masters: readonly NodeSlots[],
): Promise<NodeSlots[]> {
  const addresses = new Set(masters.flatMap(({ local }) => local.slotlessMasters));
  const nodes = [...addresses]
    .flatMap((address) => nodeAt(set, address) ?? [])
    .filter((node) => !masters.some(({ shard }) => shard === node));
  const importers: NodeSlots[] = [];
  const ask = async (shard: ProxyShard): Promise<void> => {
    const local = await fetchOwnSlots(shard);
    if (local.importing.size > 0) importers.push({ shard, local });
  };
  await waitAtMost(SLOTLESS_WAIT_MS, Promise.allSettled(nodes.map(ask)));
  return [...importers]; // a late answer must not change the result
}
