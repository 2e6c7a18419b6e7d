// Implements the CLIENT subcommands, for the clients of one pool in this process.
import {
  type FilterableClients,
  killClients,
  listedClients,
} from "../../commands/connection/client-filters.ts";
import { libraryFields } from "../../commands/connection/client-line.ts";
import { setClientName, setLibraryInfo } from "../../commands/connection/clients.ts";
import type { Args } from "../../engine/args.ts";
import { steadyMs } from "../../io/clock.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ProxyClient } from "./client.ts";

function describe(client: ProxyClient): string {
  const { connection, profile, subscriptions, transaction } = client;
  const fields: readonly (readonly [string, string | number])[] = [
    ["id", client.id],
    ["addr", client.address],
    ["laddr", client.localAddress],
    ["name", client.name],
    ["age", Math.floor((steadyMs() - client.createdAtMs) / 1000)],
    ["flags", flagsOf(client)],
    ["db", profile.database],
    ["sub", subscriptions.channel.size],
    ["psub", subscriptions.pattern.size],
    ["ssub", subscriptions.shard.size],
    ["multi", transaction.queuedCount],
    ["omem", connection.queuedBytes],
    ["user", client.user.name],
    ["resp", profile.protocol],
    ...libraryFields(client),
  ];
  return `${fields.map(([name, value]) => `${name}=${value}`).join(" ")}\n`;
}

function flagsOf(client: ProxyClient): string {
  let flags = "";
  if (client.kind === "pubsub") flags += "P";
  if (client.transaction.isOpen) flags += "x";
  if (client.blockedRequest !== undefined) flags += "b";
  return flags === "" ? "N" : flags;
}

const clientsOf = (caller: ProxyClient): FilterableClients<ProxyClient> => ({
  all: [...caller.pool.clients],
  caller,
  nowMs: steadyMs(),
  users: caller.pool.users,
  compatVersion: caller.pool.settings.compatVersion,
  flagsOf,
  databaseOf: ({ profile }) => profile.database,
});

export type Writer = (client: ProxyClient, args: Args, reply: Reply) => void;

export const CLIENT_SUBCOMMANDS: Readonly<Record<string, Writer>> = {
  id: ({ id }, _args, reply) => reply.integer(id),
  getname: ({ name }, _args, reply) => (name === "" ? reply.null() : reply.bulk(name)),
  setname(client, args, reply) {
    setClientName(client, args.bytes(2));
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
