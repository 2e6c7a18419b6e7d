// Handlers for CLIENT TRACKING, TRACKINGINFO, CACHING and GETREDIR. Tracking supports client-side caching:
// the server sends an invalidation message when a key that the client has read changes.
import type { Args } from "../../engine/args.ts";
import {
  BCAST_SWITCH,
  BOTH_OPTS,
  NO_NEEDS_OPTOUT,
  NO_REDIRECTION_TARGET,
  NOT_TRACKING,
  ONE_REDIRECTION,
  OPT_SWITCH,
  OPT_WITH_BCAST,
  PREFIX_NEEDS_BCAST,
  ReplyError,
  SYNTAX,
  YES_NEEDS_OPTIN,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import type { TrackingState, TrackingRequest } from "../client.ts";

/** The options that follow ON or OFF. */
interface Options {
  redirect: number;
  bcast: boolean;
  optin: boolean;
  optout: boolean;
  noLoop: boolean;
  prefixes: string[];
}

/** The part of a command's context that the proxy also has. */
interface TrackingContext {
  readonly client: { readonly tracking: TrackingState | undefined };
}

type ClientLookup = (id: number) => boolean;

export function tracking({ client, server }: Context, args: Args, reply: Reply): void {
  const request = readTracking(args, client.tracking, (id) => server.admin.clients.get(id) !== undefined);
  if (request === undefined) server.tracking.stop(client);
  else server.tracking.start(client, request);
  reply.ok();
}

/** Parses and validates CLIENT TRACKING. Returns undefined for OFF. */
export function readTracking(
  args: Args,
  before: TrackingState | undefined,
  hasClient: ClientLookup,
): TrackingRequest | undefined {
  const options = readOptions(hasClient, args);
  if (args.is(2, "ON")) return validateOptions(options, before);
  if (args.is(2, "OFF")) return undefined;
  throw SYNTAX;
}

function readOptions(hasClient: ClientLookup, args: Args): Options {
  const options: Options = {
    redirect: 0,
    bcast: false,
    optin: false,
    optout: false,
    noLoop: false,
    prefixes: [],
  };
  for (let i = 3; i < args.count; i++) {
    const hasMore = i + 1 < args.count;
    if (hasMore && args.is(i, "REDIRECT"))
      options.redirect = readTarget(hasClient, args, ++i, options.redirect);
    else if (hasMore && args.is(i, "PREFIX")) options.prefixes.push(args.latin1(++i));
    else if (args.is(i, "BCAST")) options.bcast = true;
    else if (args.is(i, "OPTIN")) options.optin = true;
    else if (args.is(i, "OPTOUT")) options.optout = true;
    else if (args.is(i, "NOLOOP")) options.noLoop = true;
    else throw SYNTAX;
  }
  return options;
}

/** Parses the REDIRECT client ID. The target client must exist now, although it may disconnect later. */
function readTarget(hasClient: ClientLookup, args: Args, index: number, before: number): number {
  if (before !== 0) throw ONE_REDIRECTION;
  const id = Number(integerAt(args, index));
  if (!hasClient(id)) throw NO_REDIRECTION_TARGET;
  return id;
}

/** Checks that the options are compatible with each other and with the client's current tracking mode. */
function validateOptions(options: Options, before: TrackingState | undefined): TrackingRequest {
  const { redirect, bcast, optin, optout, noLoop, prefixes } = options;
  if (!bcast && prefixes.length > 0) throw PREFIX_NEEDS_BCAST;
  if (before !== undefined && (before.scope === "broadcast") !== bcast) throw BCAST_SWITCH;
  if (bcast && (optin || optout)) throw OPT_WITH_BCAST;
  if (optin && optout) throw BOTH_OPTS;
  if ((optin && before?.scope === "optout") || (optout && before?.scope === "optin")) throw OPT_SWITCH;
  if (bcast) checkOverlaps(prefixes, before?.prefixes ?? []);
  const scope = bcast ? "broadcast" : optin ? "optin" : optout ? "optout" : "read";
  return { redirect, scope, noLoop, prefixes };
}

/** Rejects a prefix that starts with another prefix, because matching keys would be invalidated twice. */
function checkOverlaps(prefixes: readonly string[], existing: readonly string[]): void {
  for (const [i, prefix] of prefixes.entries()) {
    const old = existing.find((other) => overlap(prefix, other));
    if (old !== undefined) throw overlapping(prefix, "an existing prefix", old);
    const other = prefixes.slice(i + 1).find((later) => overlap(prefix, later));
    if (other !== undefined) throw overlapping(prefix, "another provided prefix", other);
  }
}

const overlap = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);

/** Truncates the prefix at the first NUL byte, as Redis's error messages do. */
const truncateAtNul = (prefix: string): string => prefix.split("\0", 1)[0]!;

function overlapping(prefix: string, what: string, other: string): ReplyError {
  return new ReplyError(
    `ERR Prefix '${truncateAtNul(prefix)}' overlaps with ${what} '${truncateAtNul(other)}'. ` +
      "Prefixes for a single client must not overlap.",
  );
}

export function trackingInfo(
  { client: { tracking: tracked } }: TrackingContext,
  _args: Args,
  reply: Reply,
): void {
  const flags = flagsOf(tracked);
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.length);
  for (const flag of flags) reply.bulk(flag);
  reply.bulk("redirect");
  reply.integer(tracked?.redirect ?? -1);
  reply.bulk("prefixes");
  const prefixes = tracked?.prefixes ?? [];
  reply.array(prefixes.length);
  for (const prefix of prefixes) reply.bulk(Uint8Array.from(prefix, (char) => char.charCodeAt(0)));
}

function flagsOf(tracked: TrackingState | undefined): readonly string[] {
  if (tracked === undefined) return ["off"];
  const { scope, hasCaching, noLoop, isBroken } = tracked;
  const flags = ["on"];
  if (scope === "broadcast") flags.push("bcast");
  else if (scope !== "read") flags.push(scope);
  if (hasCaching && scope === "optin") flags.push("caching-yes");
  if (hasCaching && scope === "optout") flags.push("caching-no");
  if (noLoop) flags.push("noloop");
  if (isBroken) flags.push("broken_redirect");
  return flags;
}

export function caching({ client: { tracking: tracked } }: TrackingContext, args: Args, reply: Reply): void {
  if (tracked === undefined) throw NOT_TRACKING;
  if (args.is(2, "YES")) {
    if (tracked.scope !== "optin") throw YES_NEEDS_OPTIN;
  } else if (args.is(2, "NO")) {
    if (tracked.scope !== "optout") throw NO_NEEDS_OPTOUT;
  } else {
    throw SYNTAX;
  }
  tracked.hasCaching = true;
  reply.ok();
}

export function getRedirection({ client }: TrackingContext, _args: Args, reply: Reply): void {
  reply.integer(client.tracking?.redirect ?? -1);
}
