// Merges the directives of the masters, for CONFIG GET.
import { isSecretDirective } from "../../../config/config.ts";
import { fieldsOf, type ReplyValue } from "../../../resp/reply-reader.ts";
import type { ShardSet } from "../shard-set.ts";
import { currentMasters, failureOf, query, queryTimeoutOf } from "./queries.ts";

/** The secrets of other servers and their modules. */
const SECRET_NAME = /pass|secret|token|auth$/;

/** One value per master. It is undefined if the master has not supplied one. */
export type Values = readonly (string | undefined)[];

/** Returns undefined unless every master has supplied a number. */
export function sumOf(values: Values): number | undefined {
  const sum = values.reduce((all, value) => all + Number(value), 0);
  return Number.isNaN(sum) ? undefined : sum;
}

/** One master without a limit makes the total unlimited. */
export const memoryLimitOf = (values: Values): number | undefined =>
  values.includes("0") ? 0 : sumOf(values);

/** Job queues ask whether keys can be evicted, so an evicting policy takes precedence. */
export const evictionPolicyOf = (values: Values): string | undefined =>
  values.find((value) => value !== undefined && value !== "noeviction") ?? values.find(Boolean);

export type DirectivePairs = readonly (readonly [name: string, value: string])[];

function mergeSetting(name: string, values: Values): string | number | undefined {
  // With the shards' credentials, any user of the proxy could bypass the proxy.
  if (isSecretDirective(name) || SECRET_NAME.test(name)) return undefined;
  if (name === "cluster-enabled") return "no";
  if (name === "maxmemory") return memoryLimitOf(values);
  if (name === "maxmemory-policy") return evictionPolicyOf(values);
  const [first, ...others] = new Set(values.filter((value) => value !== undefined));
  return others.length === 0 ? first : undefined;
}

/** Merges replies to CONFIG GET. Omits the secrets, and the directives on which the replies disagree. */
export function mergeSettings(replies: readonly (ReplyValue | undefined)[]): DirectivePairs {
  const all = replies.map(fieldsOf);
  return [...new Set(all.flatMap((fields) => [...fields.keys()]))].flatMap((name) => {
    const values = all.map((fields) => fields.get(name)?.toString());
    const value = mergeSetting(name.toLowerCase(), values);
    return value === undefined ? [] : [[name, String(value)] as const];
  });
}

/** Rejects with a ReplyError if no master supplies its values. */
export async function readMergedSettings(set: ShardSet, request: Uint8Array): Promise<DirectivePairs> {
  const masters = await currentMasters(set);
  const replies = await Promise.all(masters.map((master) => query(master, request, queryTimeoutOf(set))));
  if (!replies.some(Array.isArray)) throw failureOf(masters[0]!, replies[0]);
  return mergeSettings(replies);
}
