// Propagates a RESTORE whose payload has an RDB version above 10. Redis and Valkey reject each other's versions
// even for a plain string, and a replica that rejects a payload lacks the key from then on.
import { TYPE_STREAM } from "../../../assembly/abi.ts";
import {
  RDB_PAYLOAD_FOOTER,
  RDB_TYPE_STRING,
  RDB_VERSION,
  RDB_VERSION_FIELD_EXPIRY,
  RDB_VERSION_NEWEST,
  RDB_VERSION_TEMPLATES,
} from "../../../assembly/rdb/format.ts";
import { joinBytes } from "../../base/copies.ts";
import type { Args } from "../../engine/args.ts";
import { LOOKUP_NO_TOUCH } from "../../engine/keys.ts";
import { payloadFooter, payloadVersion } from "../../rdb/payload.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { OUT_OF_MEMORY, PAYLOAD_DAMAGED } from "../../resp/errors.ts";
import type { Context } from "../context.ts";
import { formatExpiry } from "../expiry.ts";

/** Conversion takes one step, so a larger payload is converted only if a connected replica may need that. */
const ALWAYS_CONVERTED_BYTES = 65_536;
const EMPTY_STRING = Uint8Array.of(RDB_TYPE_STRING, 0);

/**
 * Called after RESTORE has stored the value. Returns false if the caller must propagate the original payload.
 * @param expireAtMs 0 for no expiry
 */
export function propagatePortably(ctx: Context, args: Args, expireAtMs: number): boolean {
  const version = payloadVersion(args.view(3));
  if (version <= RDB_VERSION) return false;
  const { hasForeignReplica, streamRdbVersion } = ctx.server.replication.master;
  // The handshake promises only version 14, also for a slotmesh replica.
  const mayBeRejected = hasForeignReplica || version === RDB_VERSION_TEMPLATES;
  if (args.length(3) > ALWAYS_CONVERTED_BYTES && !mayBeRejected) return false;
  const isStream = ctx.keys.type(args.at(1), LOOKUP_NO_TOUCH) === TYPE_STREAM;
  try {
    ctx.propagateEncoded(
      portableRequests(ctx, args, expireAtMs, isStream ? streamRdbVersion : RDB_VERSION_NEWEST),
    );
    return true;
  } catch (error) {
    if (error !== OUT_OF_MEMORY) throw error;
    return false;
  }
}

function portableRequests(
  { client, rdb, server }: Context,
  args: Args,
  expireAtMs: number,
  version: number,
): Uint8Array[] {
  const key = args.bytes(1);
  const deletion = encodeRequest(["DEL", key]);
  const payload = rdb.dumpFor(version, client.database, key);
  if (payload === undefined) return [deletion];
  const options = Array.from({ length: args.count - 4 }, (_, i) => args.bytes(i + 4));
  const restoreOf = (bytes: Uint8Array): Uint8Array =>
    encodeRequest([args.bytes(0), key, formatExpiry(expireAtMs), bytes, ...options, "ABSTTL"]);
  if (payloadVersion(payload) !== RDB_VERSION_FIELD_EXPIRY) return [restoreOf(payload)];

  // The dialects share no type for expiring fields, but they share the commands.
  const requests = [deletion];
  // Only a RESTORE shows a cluster replica that its master is importing the slot.
  if (server.clusterEnabled)
    requests.unshift(restoreOf(joinBytes([EMPTY_STRING, payloadFooter(rdb, [EMPTY_STRING], RDB_VERSION)])));
  const refuse = (): never => {
    throw PAYLOAD_DAMAGED;
  };
  const additions = rdb.additions(key, payload[0]!, (request) => requests.push(request), refuse);
  additions.feed(payload.subarray(1, -RDB_PAYLOAD_FOOTER));
  if (expireAtMs !== 0) requests.push(encodeRequest(["PEXPIREAT", key, formatExpiry(expireAtMs)]));
  return requests;
}
