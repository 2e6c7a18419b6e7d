// Implements the CLIENT subcommands, for the clients of one pool in this process.
import { bytesOf } from "../../base/byte-text.ts";
import {
  type FilterableClients,
  killClients,
  listedClients,
} from "../../commands/connection/client-filters.ts";
import { setClientName, setLibraryInfo } from "../../commands/connection/clients.ts";
import type { Args } from "../../engine/args.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ProxyClient } from "./client.ts";

/** Has Redis's fields up to `lib-ver`, because libraries parse them. The proxy lacks the buffers whose sizes are 0. */
export function describe(client: ProxyClient): string {
  const { connection, loop, profile, replies, subscriptions, transaction, unsentBytes } = client;
  const secondsSince = (atMs: number): number => Math.floor((steadyMs() - atMs) / 1000);
  const fields: readonly (readonly [string, string | number])[] = [
    ["id", client.id],
    ["addr", client.address],
    ["laddr", client.localAddress],
    ["fd", connection.descriptor],
    ["name", client.name],
    ["age", secondsSince(client.createdAtMs)],
    ["idle", secondsSince(client.lastActiveAtMs)],
    ["flags", flagsOf(client)],
    ["db", profile.database],
    ["sub", subscriptions.names.channel.size],
    ["psub", subscriptions.names.pattern.size],
    ["ssub", subscriptions.names.shard.size],
    ["multi", transaction?.queue.length ?? -1],
    ["qbuf", loop.bufferedBytes],
    ["qbuf-free", 0],
    ["argv-mem", loop.blockedRequest?.length ?? 0],
    ["multi-mem", transaction?.sizeBytes ?? 0],
    ["rbs", 0],
    ["rbp", 0],
    ["obl", replies.bufferedBytes],
    ["oll", replies.pendingCount],
    ["omem", unsentBytes],
    ["tot-mem", client.inputBytes + replies.bufferedBytes + unsentBytes],
    ["events", unsentBytes > 0 ? "rw" : "r"],
    ["cmd", client.lastCommand?.fullName ?? "NULL"],
    ["user", client.user.name],
    ["redir", client.tracking?.redirect ?? -1],
    ["resp", profile.protocol],
    ["lib-name", client.libraryName],
    ["lib-ver", client.libraryVersion],
  ];
  return `${fields.map(([name, value]) => `${name}=${value}`).join(" ")}\n`;
}

function flagsOf({ kind, loop, profile, tracking, transaction }: ProxyClient): string {
  let flags = "";
  if (kind === "pubsub") flags += "P";
  if (transaction !== undefined) flags += "x";
  if (loop.blockedRequest !== undefined) flags += "b";
  if (tracking !== undefined) flags += "t";
  if (tracking?.isBroken === true) flags += "R";
  if (tracking?.scope === "broadcast") flags += "B";
  if (profile.isNoTouch === true) flags += "T";
  return flags === "" ? "N" : flags;
}

export const clientWithId = ({ pool }: ProxyClient, id: number): ProxyClient | undefined =>
  [...pool.clients].find((client) => client.id === id);

export const clientsOf = (caller: ProxyClient): FilterableClients<ProxyClient> => ({
  all: [...caller.pool.clients],
  caller,
  nowMs: steadyMs(),
  users: caller.pool.users,
  flagsOf,
  databaseOf: ({ profile }) => profile.database,
});

export type Writer = (client: ProxyClient, args: Args, reply: Reply) => void;

export const CLIENT_SUBCOMMANDS: Readonly<Record<string, Writer>> = {
  id: ({ id }, _args, reply) => reply.integer(id),
  getname: ({ name }, _args, reply) => (name === "" ? reply.null() : reply.bulk(name)),
  setname(client, args, reply) {
    setClientName(client, args.latin1(2));
    reply.ok();
  },
  setinfo(client, args, reply) {
    setLibraryInfo(client, args);
    reply.ok();
  },
  // The only capability is `redirect`, and the proxy never redirects a client.
  capa: (_client, _args, reply) => reply.ok(),
  info: (client, _args, reply) => reply.verbatim("txt", bytesOf(describe(client))),
  list: (client, args, reply) =>
    reply.verbatim("txt", bytesOf(listedClients(args, clientsOf(client)).map(describe).join(""))),
  kill: (client, args, reply) => killClients(args, clientsOf(client), reply),
};
