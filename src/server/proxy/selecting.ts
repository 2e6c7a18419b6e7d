// SELECT: a client has a database when all shards have it.
import { intAt } from "../../commands/arguments.ts";
import type { Args } from "../../engine/args.ts";
import { pause } from "../../io/clock.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import {
  DATABASE_OUT_OF_RANGE,
  NOT_IN_TRANSACTION,
  ReplyError,
  SELECT_IN_CLUSTER,
} from "../../resp/errors.ts";
import type { PendingReply } from "./answer.ts";
import type { ProxyClient } from "./client.ts";
import { deliverReply } from "./shards/link.ts";
import type { Shard } from "./shards/shard.ts";
import { errorText, isError, replyOf } from "./shards/whole-reply.ts";

const PING = encodeRequest(["PING"]);
const OK = bytesOf("+OK\r\n");
/** What a shard that cannot be asked says of a database, and how long it may take to say anything. */
const UNREACHED = "unreached";
const OBJECTION_MS = 500;

export function select(client: ProxyClient, args: Args): void {
  if (client.transaction.isOpen) return client.transaction.spoil(NOT_IN_TRANSACTION);
  const database = intAt(args, 1);
  if (database < 0) throw DATABASE_OUT_OF_RANGE;
  if (client.redirects !== undefined && database !== 0) throw SELECT_IN_CLUSTER;
  const { databases, set } = client.pool;
  const pendingReply = client.expect();
  if (database === 0 || databases.has(database)) return switchDatabase(client, database, pendingReply);
  client.await(pendingReply);
  void Promise.all(set.shards.map((shard) => objectionOf(shard, database))).then((results) => {
    const refusal = results.find((reason) => reason !== undefined && reason !== UNREACHED);
    if (refusal !== undefined) return pendingReply.fail(new ReplyError(refusal));
    if (!results.includes(undefined))
      return pendingReply.fail(new ReplyError("ERR cannot select the database: no shard is reachable"));
    if (!results.includes(UNREACHED)) databases.add(database);
    switchDatabase(client, database, pendingReply);
  });
}

/** Why the shard refuses the database; undefined = it has it. One that hangs must not keep clients from the others. */
async function objectionOf(shard: Shard, database: number): Promise<string | undefined> {
  const link = shard.openDedicatedLink({ protocol: 2, database });
  const reply = await Promise.race([replyOf(link, PING), pause(OBJECTION_MS)]);
  shard.closeDedicatedLink(link);
  if (reply === undefined) return UNREACHED;
  const text = isError(reply) ? errorText(reply) : undefined;
  return text?.startsWith("ERR shard ") === true ? UNREACHED : text;
}

function switchDatabase(client: ProxyClient, database: number, pendingReply: PendingReply): void {
  if (client.lane.database !== database) client.changeLane({ ...client.lane, database });
  deliverReply(pendingReply, OK);
}
