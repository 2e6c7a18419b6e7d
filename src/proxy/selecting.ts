// SELECT: a client has a database when all shards have it.
import { intAt } from "../commands/arguments.ts";
import type { Args } from "../engine/args.ts";
import { pause } from "../io/clock.ts";
import { bytesOf } from "../resp/byte-text.ts";
import { encodeRequest } from "../resp/encode.ts";
import { DATABASE_OUT_OF_RANGE, NOT_IN_TRANSACTION, ReplyError, SELECT_IN_CLUSTER } from "../resp/errors.ts";
import type { PendingReply } from "./pending-reply.ts";
import type { ProxyClient } from "./client.ts";
import { deliverReply } from "./shards/link.ts";
import type { Shard } from "./shards/shard.ts";
import { errorText, isError, sendRequest } from "./shards/reply-collector.ts";

const PING = encodeRequest(["PING"]);
const OK = bytesOf("+OK\r\n");
/** What a shard that cannot be asked says of a database, and how long it may take to say anything. */
const UNREACHABLE = "unreached";
const PROBE_TIMEOUT_MS = 500;

export function select(client: ProxyClient, args: Args): void {
  if (client.transaction.isOpen) return client.transaction.abortWith(NOT_IN_TRANSACTION);
  const database = intAt(args, 1);
  if (database < 0) throw DATABASE_OUT_OF_RANGE;
  if (client.redirects !== undefined && database !== 0) throw SELECT_IN_CLUSTER;
  const { databases, set } = client.pool;
  const pendingReply = client.reserveReply();
  if (database === 0 || databases.has(database)) return switchDatabase(client, database, pendingReply);
  client.waitForReply(pendingReply);
  void Promise.all(set.shards.map((shard) => probeDatabase(shard, database))).then((results) => {
    const refusal = results.find((reason) => reason !== undefined && reason !== UNREACHABLE);
    if (refusal !== undefined) return pendingReply.fail(new ReplyError(refusal));
    if (!results.includes(undefined))
      return pendingReply.fail(new ReplyError("ERR cannot select the database: no shard is reachable"));
    if (!results.includes(UNREACHABLE)) databases.add(database);
    switchDatabase(client, database, pendingReply);
  });
}

/** Why the shard refuses the database; undefined = it has it. One that hangs must not keep clients from the others. */
async function probeDatabase(shard: Shard, database: number): Promise<string | undefined> {
  const link = shard.openDedicatedLink({ protocol: 2, database });
  const reply = await Promise.race([sendRequest(link, PING), pause(PROBE_TIMEOUT_MS)]);
  shard.closeDedicatedLink(link);
  if (reply === undefined) return UNREACHABLE;
  const text = isError(reply) ? errorText(reply) : undefined;
  return text?.startsWith("ERR shard ") === true ? UNREACHABLE : text;
}

function switchDatabase(client: ProxyClient, database: number, pendingReply: PendingReply): void {
  if (client.profile.database !== database) client.changeProfile({ ...client.profile, database });
  deliverReply(pendingReply, OK);
}
