// SORT looks up its BY and GET patterns on the shard of its key, where a key of another shard appears to be missing.
// A cluster node refuses such patterns itself. For independent shards, the proxy does.
import type { SortPattern } from "../commands/sort/pattern.ts";
import { readSort } from "../commands/sort/request.ts";
import type { Row } from "../commands/table.ts";
import { bytesOf } from "../resp/byte-text.ts";
import { joinBytes } from "../resp/copies.ts";
import { encodeRequest } from "../resp/encode.ts";
import { ReplyError } from "../resp/errors.ts";
import { hasSortPatterns } from "./access/permissions.ts";
import type { ProxyClient } from "./client.ts";
import { deliverReply } from "./shards/link.ts";
import { bulksOf, errorText, isError, sendRequest } from "./shards/reply-collector.ts";

type KeyPattern = Exclude<SortPattern, string>;

export const SORT_SUBJECT = "the key of SORT and the keys of its patterns";

/** Returns the current request's patterns that no hash tag confines to the partition. */
export function unconfinedPatterns(client: ProxyClient, row: Row, partition: number): readonly KeyPattern[] {
  const { shardSet: set, pool } = client;
  if (set.redirects !== undefined || set.shards.length === 1 || !hasSortPatterns(row)) return [];
  const [open, close] = bytesOf(set.settings.spread.hashTag);
  const isConfined = ({ prefix, suffix }: KeyPattern): boolean => {
    if (open === undefined || close === undefined) return false;
    const part = prefix.includes(open) ? prefix : suffix;
    const at = part.indexOf(open);
    return (
      at >= 0 && part.indexOf(close, at + 1) > at + 1 && set.partitionOf(part, 0, part.length) === partition
    );
  };
  try {
    const { by, gets, isUnsorted } = readSort(pool.args, row.command.flags.includes("write"), () => {});
    const patterns = isUnsorted ? gets : [by, ...gets];
    return patterns
      .filter((pattern) => typeof pattern === "object")
      .filter((pattern) => !isConfined(pattern));
  } catch (error) {
    if (error instanceof ReplyError) return []; // the shard replies with the error
    throw error;
  }
}

/** Forwards the current SORT unless a pattern names a key that exists on another shard. */
export async function sortIfLocal(
  client: ProxyClient,
  patterns: readonly KeyPattern[],
  partition: number,
): Promise<void> {
  const { shardSet, links, pool } = client;
  const request = client.request();
  const pendingReply = client.reserveDedicatedReply();
  const listing = encodeRequest([pool.args.bytes(0), pool.args.bytes(1), "BY", "nosort"]);
  const elements = await sendRequest(links.writes[partition]!, listing);
  if (isError(elements)) return deliverReply(pendingReply, elements);
  const keysByShard = links.writes.map((): Uint8Array[] => []);
  for (const element of bulksOf(elements))
    for (const { prefix, suffix } of patterns) {
      const key = joinBytes([prefix, bytesOf(element), suffix]);
      keysByShard[shardSet.partitionOf(key, 0, key.length)]!.push(key);
    }
  for (const [i, keys] of keysByShard.entries()) {
    if (i === partition || keys.length === 0) continue;
    const count = await sendRequest(links.writes[i]!, encodeRequest(["EXISTS", ...keys]));
    if (isError(count)) return deliverReply(pendingReply, count);
    if (errorText(count) !== "0") return pendingReply.fail(client.crossSlotError(SORT_SUBJECT));
  }
  links.writes[partition]!.send(pendingReply, request);
}
