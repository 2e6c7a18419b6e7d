// The check with which a restore or an import ends: the target must have as many keys as were written to it.
import { count, grouped, sum } from "../../../base/numbers.ts";
import { monotonicMs, pause } from "../../../io/clock.ts";
import { withMasters } from "../../connected-masters.ts";
import { type Deployment, surveyDeployment } from "../../deployment.ts";
import { RERUN } from "../routing/errors.ts";
import { countKeys, readEvictions } from "./contents.ts";

const RETRY_MS = 100;
/** During a slot migration, a key can be counted twice or not at all. A mismatch must last for this many counts. */
const STABLE_COUNTS = 5;
const MAX_RETRY_MS = 30_000;

/** The range of the number of keys that a copy has left on the target, if no key has expired. */
export interface ExpectedKeys {
  readonly least: number;
  readonly most: number;
}

export interface CountCheck {
  readonly ok: boolean;
  /** The keys in all databases of the target. */
  readonly foundKeys: number;
  /** The fewest keys that are correct, if all keys that may have expired are gone. */
  readonly leastKeys: number;
  /** The most keys that are correct. Undefined if the target had other keys. */
  readonly mostKeys: number | undefined;
  /** The keys that the target has evicted during the copy. */
  readonly evictedKeys: number;
  /** One line for the operator. */
  readonly text: string;
}

export interface CountOptions {
  readonly expected: ExpectedKeys;
  readonly wasEmpty: boolean;
  /** The result of `readEvictions` before the first write. */
  readonly evictions: ReadonlyMap<string, number>;
  readonly allowsEviction: boolean;
  /** Returns an upper bound of the written keys that have expired by now. */
  mayHaveExpired(): number;
}

export async function checkCount({ entry }: Deployment, options: CountOptions): Promise<CountCheck> {
  const deadlineMs = monotonicMs() + MAX_RETRY_MS;
  let previous: string | undefined;
  for (let stable = 1; ; stable++) {
    const deployment = await surveyDeployment(entry);
    const [keys, evictions] = await withMasters(deployment, (masters) =>
      Promise.all([countKeys(masters), readEvictions(masters)]),
    );
    const evicted = Array.from(
      evictions,
      ([address, total]) => total - (options.evictions.get(address) ?? total),
    );
    const check = judge(keys, sum(evicted.filter((increase) => increase > 0)), options);
    const state = JSON.stringify([keys, deployment.shards.map(({ slots, openSlots }) => [slots, openSlots])]);
    if (state !== previous) stable = 1;
    previous = state;
    const isFinal = check.ok || check.evictedKeys > 0 || !deployment.isCluster;
    if (isFinal || stable === STABLE_COUNTS || monotonicMs() > deadlineMs) return check;
    await pause(RETRY_MS);
  }
}

function judge(foundKeys: number, evictedKeys: number, options: CountOptions): CountCheck {
  const leastKeys = Math.max(
    0,
    options.expected.least - options.mayHaveExpired() - (options.allowsEviction ? evictedKeys : 0),
  );
  const mostKeys = options.wasEmpty ? options.expected.most : undefined;
  const numbers = { foundKeys, leastKeys, mostKeys, evictedKeys };
  const found = `the target has ${count(foundKeys, "key")}`;
  const expected = rangeText(leastKeys, mostKeys);
  const failed = (text: string): CountCheck => ({
    ok: false,
    ...numbers,
    text: `Count check failed: ${text}.`,
  });
  if (evictedKeys > 0 && !options.allowsEviction)
    return failed(`the target has evicted ${count(evictedKeys, "key")}. Raise its maxmemory, then ${RERUN}`);
  if (foundKeys < leastKeys)
    return failed(
      `${found}, but should have ${expected}. Keys were lost or deleted, or --map-db has merged keys of the same name. Find them with slotmesh verify`,
    );
  if (mostKeys !== undefined && foundKeys > mostKeys)
    return failed(
      `${found}, but should have ${expected}. Another client may be writing to it. Find the keys with slotmesh verify`,
    );
  const detail =
    mostKeys === undefined
      ? `, and only the minimum of ${grouped(leastKeys)} was checked`
      : leastKeys === mostKeys
        ? ", as expected"
        : `, within the expected ${expected}${leastKeys + evictedKeys < options.expected.least ? " (keys are expiring)" : ""}`;
  const evicted = evictedKeys > 0 ? ` The target has evicted ${count(evictedKeys, "key")}.` : "";
  return { ok: true, ...numbers, text: `Count check passed: ${found}${detail}.${evicted}` };
}

function rangeText(least: number, most: number | undefined): string {
  if (most === undefined || most === Infinity) return `at least ${grouped(least)}`;
  return least === most ? grouped(least) : `${grouped(least)} to ${grouped(most)}`;
}
