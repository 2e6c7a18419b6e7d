// Implements SELECT. Before the first use of a database, checks that it is pinned or that every reachable shard has it.
import { bytesOf } from "../../base/byte-text.ts";
import { intAt } from "../../commands/arguments.ts";
import type { Args } from "../../engine/args.ts";
import { contained } from "../../io/fault-domain.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { DATABASE_OUT_OF_RANGE, ReplyError, SELECT_IN_CLUSTER } from "../../resp/errors.ts";
import type { PendingReply } from "../connection/reply-queue.ts";
import { ShardError } from "../upstream/destination.ts";
import { deliverReply, errorText, isError, outcomeWithin } from "../upstream/reply-collector.ts";
import type { ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import type { ShardRouter } from "./router.ts";

const PING = encodeRequest(["PING"]);
const OK = bytesOf("+OK\r\n");
/** The probe result for a shard that fails or does not reply within `PROBE_TIMEOUT_MS`. */
const UNREACHABLE = "unreached";
const PROBE_TIMEOUT_MS = 500;
/** The errors that do not show whether a shard has the database. */
const UNAVAILABLE = /^(BUSY|LOADING|MASTERDOWN|MISCONF) /;

const warnedSets = new WeakSet<ShardSet>();

function warnOfUnpinned({ pool, set }: ShardRouter, database: number): void {
  if (warnedSets.has(set)) return;
  warnedSets.add(set);
  pool.log.warn(
    `Pool ${set.settings.name}: refused SELECT ${database}, because the nodes lack 'cluster-pinned-databases yes'. ` +
      "Some libraries continue on database 0.",
  );
}

export function select(router: ShardRouter, args: Args): void {
  const database = intAt(args, 1);
  if (database < 0) throw DATABASE_OUT_OF_RANGE;
  const { redirects, shards } = router.set;
  const pendingReply = router.client.replies.reserve();
  const isKnown = database === 0 || (shards.length === 1 && router.pool.databases.has(database));
  if (redirects === undefined || redirects.pinning.highest > 0 || isKnown)
    return selectIfPresent(router, database, pendingReply);
  router.client.loop.awaitLatestReply();
  void redirects.pinning.check().then((hasReplied) => {
    if (!hasReplied) disconnectUnselected(router, database);
    else if (!router.client.isDisconnected) selectIfPresent(router, database, pendingReply);
  });
}

/** After an error reply, some libraries would continue on database 0. */
function disconnectUnselected({ client }: ShardRouter, database: number): void {
  client.disconnect(`cannot select database ${database}: no master is reachable`);
}

function selectIfPresent(router: ShardRouter, database: number, pendingReply: PendingReply): void {
  const { redirects, shards } = router.set;
  const highestPinned = redirects?.pinning.highest ?? 0;
  if (database <= highestPinned) return switchDatabase(router, database, pendingReply);
  // The only node of a cluster may be a solo node, which has other databases. The probe below finds out.
  if (redirects !== undefined && shards.length > 1) {
    if (highestPinned === 0) warnOfUnpinned(router, database);
    return pendingReply.fail(highestPinned > 0 ? DATABASE_OUT_OF_RANGE : SELECT_IN_CLUSTER);
  }
  const { databases, set } = router.pool;
  if (databases.has(database)) return switchDatabase(router, database, pendingReply);
  router.client.loop.awaitLatestReply();
  void Promise.all(set.shards.map((shard) => probeDatabase(shard, database))).then((results) => {
    const refusal = results.find((reason) => reason !== undefined && reason !== UNREACHABLE);
    if (refusal !== undefined) return pendingReply.fail(new ReplyError(refusal));
    if (!results.includes(undefined)) return disconnectUnselected(router, database);
    if (!results.includes(UNREACHABLE)) databases.add(database);
    switchDatabase(router, database, pendingReply);
  });
}

/** Returns the shard's error, or undefined if it has the database. A stalled shard must not block SELECT. */
async function probeDatabase(shard: ProxyShard, database: number): Promise<string | undefined> {
  const link = shard.openDedicatedLink({ protocol: 2, database });
  const outcome = await outcomeWithin(PROBE_TIMEOUT_MS, link, PING);
  shard.closeDedicatedLink(link);
  if (outcome === undefined || outcome instanceof ShardError) return UNREACHABLE;
  if (outcome instanceof Uint8Array && !isError(outcome)) return undefined;
  const text = outcome instanceof Uint8Array ? errorText(outcome) : outcome.message;
  return UNAVAILABLE.test(text) ? UNREACHABLE : text;
}

function switchDatabase(
  { client, sessions }: ShardRouter,
  database: number,
  pendingReply: PendingReply,
): void {
  if (client.profile.database !== database) client.profile = { ...client.profile, database };
  const listed = sessions.untilListed();
  if (listed === undefined) return deliverReply(pendingReply, OK);
  client.loop.awaitLatestReply();
  void listed.then(contained(() => deliverReply(pendingReply, OK)));
}
