// Finds the master that has a key, and previews the value. Keys are escaped as in key-text.ts.
import { bytesOf } from "../../base/byte-text.ts";
import { escapeBytes, unescapeBytes } from "../../base/key-text.ts";
import type { SlotRange } from "../../base/slot-bitmap.ts";
import { isSameAddress } from "../../client/address.ts";
import { NodeReplyError } from "../../client/errors.ts";
import { withoutSecret } from "../../client/redirect.ts";
import { slotOf } from "../../client/slots.ts";
import { ReplyError } from "../../resp/errors.ts";
import { redirectOf } from "./key-requests.ts";
import type { KeyDetails } from "./model.ts";
import { type NamedNode, queryNodes } from "./node-queries.ts";
import { readPreview } from "./preview.ts";

const HASH_TAG = /^[^{]*\{([^}]+)\}/;

/**
 * Returns the hash tag, the slot and the owner even if the owner is down.
 * @param pinnedSlot the slot of all keys, if the database is pinned
 */
export async function describeClusterKey(
  masters: readonly (NamedNode & { slots: readonly SlotRange[] })[],
  key: string,
  pinnedSlot?: number,
): Promise<KeyDetails> {
  const name = unescapeBytes(key);
  const bytes = bytesOf(name);
  const tag = pinnedSlot === undefined ? HASH_TAG.exec(name)?.[1] : undefined;
  const slot = pinnedSlot ?? slotOf(bytes, 0, bytes.length);
  const owner = masters.find(({ slots }) => slots.some(({ start, end }) => start <= slot && slot <= end));
  const placement = { hashTag: tag && escapeBytes(tag), slot };
  if (owner === undefined)
    return { ...placement, failures: [{ node: "cluster", reason: `no master serves slot ${slot}` }] };
  return { ...placement, ...(await readKey(owner, bytes, masters)) };
}

/** Looks on masters that are not in a cluster, and describes the key on the first that has it. */
export async function describeStandaloneKey(masters: readonly NamedNode[], key: string): Promise<KeyDetails> {
  const bytes = bytesOf(unescapeBytes(key));
  const { items, failures } = await queryNodes(masters, async (link, master) =>
    (await link.ask("TYPE", bytes)) === "none" ? [] : [master],
  );
  if (items[0] === undefined) return { failures };
  const details = await readKey(items[0], bytes, []);
  return { ...details, failures: [...failures, ...details.failures] };
}

/** Follows redirects only to `candidates`, so that no other address receives credentials, and to each once. */
async function readKey(
  node: NamedNode,
  key: Uint8Array,
  candidates: readonly NamedNode[],
): Promise<KeyDetails> {
  const others = candidates.filter((candidate) => candidate !== node);
  const { items, failures } = await queryNodes([node], async (link): Promise<KeyDetails[]> => {
    try {
      return [{ owner: node.name, value: await readPreview(link, key), failures: [] }];
    } catch (error) {
      const redirect = redirectOf(error);
      const address = redirect && { host: redirect.host || node.target.host, port: redirect.port };
      const next = others.find(({ target }) => isSameAddress(address, target));
      if (next === undefined)
        throw error instanceof NodeReplyError ? new ReplyError(withoutSecret(error.reply)) : error;
      const details = await readKey(next, key, others);
      return [redirect?.kind === "ASK" ? { ...details, owner: node.name } : details];
    }
  });
  return items[0] ?? { owner: node.name, failures };
}
