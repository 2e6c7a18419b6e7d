// CLIENT TRACKING and its related commands. Only the owner of a pinned database can track keys. However, some libraries
// enable tracking before they send SELECT, so database 0 accepts it too, and invalidates whatever a client reads there.
import { caching, getRedirection, readTracking, trackingInfo } from "../../commands/connection/tracking.ts";
import type { Row } from "../../commands/table.ts";
import type { TrackingRequest } from "../../commands/client.ts";
import { stateAfter } from "../../commands/tracking.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";
import { clientWithId, type Writer } from "../connection/client-commands.ts";
import type { ProxyClient } from "../connection/client.ts";
import { deliverReply } from "../upstream/reply-collector.ts";
import { pinnedSessionsOf } from "./session.ts";
import { INVALIDATE_ALL } from "./tracking.ts";

const AMBIGUOUS_TARGET = new ReplyError(
  "ERR REDIRECT cannot reach the clients of another worker: use RESP3, or set 'workers: 1' in the proxy configuration",
);

const NEEDS_PINNED_DATABASE = new ReplyError(
  "ERR the proxy supports tracking with BCAST or REDIRECT only in pinned databases, and not in database 0",
);

/** Throws a ReplyError unless database 0 can invalidate everything that a client caches with these options. */
export function checkTrackingOnShards(options: TrackingRequest | undefined): void {
  if (options !== undefined && (options.scope === "broadcast" || options.redirect !== 0))
    throw NEEDS_PINNED_DATABASE;
}

/** Returns undefined for OFF. Throws a ReplyError. */
export function trackingRequestOf(client: ProxyClient, args: Args): TrackingRequest | undefined {
  return readTracking(args, client.tracking, (id) => {
    if (client.pool.settings.workerCount > 1) throw AMBIGUOUS_TARGET;
    return clientWithId(client, id) !== undefined;
  });
}

export function applyTracking(client: ProxyClient, request: TrackingRequest | undefined): void {
  const target = request?.redirect ? clientWithId(client, request.redirect)! : client;
  client.tracking = request && { ...stateAfter(request, client.tracking), target };
  for (const session of pinnedSessionsOf(client))
    if (request === undefined) session.tracking.stop();
    else session.startChecks();
}

const setTrackingOnShards: Writer = (client, args, reply) => {
  const request = trackingRequestOf(client, args);
  checkTrackingOnShards(request);
  applyTracking(client, request);
  reply.ok();
};

/** The tracking commands as database 0 runs them. */
export const TRACKING_WRITERS: ReadonlyMap<string, Writer> = new Map<string, Writer>([
  ["client|tracking", setTrackingOnShards],
  ["client|caching", (client, args, reply) => caching({ client }, args, reply)],
  ["client|trackinginfo", (client, args, reply) => trackingInfo({ client }, args, reply)],
  ["client|getredir", (client, args, reply) => getRedirection({ client }, args, reply)],
]);

/** Call when database 0 has accepted a request of a tracking client. The push follows that request's reply. */
export function invalidateReply(client: ProxyClient, { group }: Row): void {
  const { profile, replies, tracking, transaction } = client;
  if (tracking === undefined || transaction !== undefined || group === "connection") return;
  const mayBeCached = tracking.scope !== "optin" || tracking.hasCaching;
  tracking.hasCaching = false;
  if (mayBeCached && profile.protocol === 3) deliverReply(replies.reserve().asConfirmation(), INVALIDATE_ALL);
}
