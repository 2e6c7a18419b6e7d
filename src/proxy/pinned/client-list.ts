// CLIENT LIST, KILL and UNBLOCK on a pinned database. They cover the clients of all proxies that serve the database, so
// each proxy has the same list. The filters run here, on the lines that the other proxies send.
import { bytesOf } from "../../base/byte-text.ts";
import {
  type FilterableClient,
  type FilterableClients,
  killClients,
  listedClients,
} from "../../commands/connection/client-filters.ts";
import { readUnblock } from "../../commands/connection/clients.ts";
import type { Args } from "../../engine/args.ts";
import { monotonicMs, steadyMs } from "../../io/clock.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { clientsOf, clientWithId, describe } from "../connection/client-commands.ts";
import { ProxyClient } from "../connection/client.ts";
import { decodeRequest, wordsOf } from "../routing/request-table.ts";
import { replyLater } from "../sharded/merged-commands.ts";
import type { SessionPool } from "../sharded/router.ts";
import { deliverReply } from "../upstream/reply-collector.ts";
import { unblockClient } from "./blocking.ts";
import { PING } from "./own-requests.ts";
import { Relay } from "./relay.ts";
import { ownerWaitMsOf } from "./request-queue.ts";
import type { PinnedRoute, PinnedSession } from "./session.ts";

const AMBIGUOUS_ADDRESS = new ReplyError(
  "ERR clients of several proxies have this address: use CLIENT KILL ID",
);

const relaysByPool = new WeakMap<SessionPool, Relay[]>();

/** Starts the relay at its first use. */
export function relayOf(pool: SessionPool, database: number): Relay {
  if (!relaysByPool.has(pool)) relaysByPool.set(pool, []);
  const relays = relaysByPool.get(pool)!;
  if (relays[database]?.isStopped === false) return relays[database];
  return (relays[database] = new Relay(pool, database, (question) => answer(pool, question)));
}

async function answer(pool: SessionPool, question: string): Promise<string> {
  const [subcommand, ...words] = question.split(" ");
  const clients = [...pool.clients];
  if (subcommand === "list") return clients.map(describe).join("");
  const ids = new Set(words.map(Number));
  const named = clients.filter(({ id }) => ids.has(id));
  if (subcommand === "kill") for (const client of named) client.close();
  if (subcommand !== "unblock" || named[0] === undefined) return "";
  return unblockClient(named[0], words[1] === "error" ? "error" : "timeout").then(
    (isUnblocked) => (isUnblocked ? "1" : ""),
    () => "",
  );
}

/** Rejects with a ReplyError. */
async function askProxies({ client, database, pool }: PinnedSession, question: string): Promise<string> {
  const endsAtMs = monotonicMs() + ownerWaitMsOf(pool.settings);
  const isAbandoned = (): boolean => client.isDisconnected || monotonicMs() > endsAtMs;
  try {
    return (await relayOf(pool, database.index).ask(question, isAbandoned)).join("");
  } catch (error) {
    if (!(error instanceof ReplyError) || error.message.startsWith("BUSY ")) throw error;
    throw new ReplyError(`ERR cannot reach the clients of the other proxies: ${error.message}`);
  }
}

/** A client of another proxy. */
interface RemoteClient extends FilterableClient {
  readonly line: string;
  readonly flags: string;
  readonly database: number;
}

/** @param killed receives the client's ID if CLIENT KILL selects it */
function remoteClientOf(line: string, { users }: SessionPool, killed: number[]): RemoteClient {
  const fields = new Map(Array.from(line.matchAll(/([^ =]+)=(\S*)/g), ([, name, value]) => [name!, value!]));
  const text = (name: string): string => fields.get(name) ?? "";
  const kill = (): void => void killed.push(Number(text("id")));
  return {
    line: `${line}\n`,
    id: Number(text("id")),
    flags: text("flags"),
    database: Number(text("db")),
    kind: text("flags").includes("P") ? "pubsub" : "normal",
    user: users.get(text("user")),
    address: text("addr"),
    localAddress: text("laddr"),
    name: text("name"),
    libraryName: text("lib-name"),
    libraryVersion: text("lib-ver"),
    createdAtMs: steadyMs() - Number(text("age")) * 1000,
    lastActiveAtMs: steadyMs() - Number(text("idle")) * 1000,
    finish: kill,
    close: kill,
  };
}

type AllClients = FilterableClients<ProxyClient | RemoteClient>;
type ListWriter = (clients: AllClients, args: Args, reply: Reply) => void;

const writeList: ListWriter = (clients, args, reply) => {
  const lines = listedClients(args, clients).map((one) =>
    one instanceof ProxyClient ? describe(one) : one.line,
  );
  reply.verbatim("txt", bytesOf(lines.join("")));
};

/** Two hosts can each have a client at the same loopback address. */
const writeKill: ListWriter = (clients, args, reply) => {
  const words = Array.from({ length: args.count - 2 }, (_, i) => args.latin1(i + 2));
  const address = words.length === 1 ? words[0] : words.find((_, i) => args.is(i + 1, "ADDR"));
  if (clients.all.filter((one) => one.address === address).length > 1) throw AMBIGUOUS_ADDRESS;
  killClients(args, clients, reply);
};

/** Runs a request on the whole list, and returns its reply and the IDs of the remote clients that it kills. */
function runOnList(
  { client, pool }: PinnedSession,
  request: Uint8Array,
  write: ListWriter,
  lines: string | ReplyError,
): { readonly reply: Uint8Array; readonly killed: readonly number[] } {
  const killed: number[] = [];
  const reply = client.encode((to) => {
    if (lines instanceof ReplyError) throw lines;
    const local = clientsOf(client);
    const remote = lines.split("\n").flatMap((line) => (line ? [remoteClientOf(line, pool, killed)] : []));
    const databaseOf: AllClients["databaseOf"] = (one) =>
      one instanceof ProxyClient ? local.databaseOf(one) : one.database;
    // BullMQ would count the workers of a neighbour's queue with the same name.
    const visible = [...local.all, ...remote].filter((one) => client.user.canAccessDatabase(databaseOf(one)));
    const clients: AllClients = {
      ...local,
      all: visible.toSorted((a, b) => a.createdAtMs - b.createdAtMs),
      flagsOf: (one) => (one instanceof ProxyClient ? local.flagsOf(one) : one.flags),
      databaseOf,
    };
    write(clients, decodeRequest(request), to);
  });
  return { reply: reply.slice(), killed };
}

const readList = (session: PinnedSession): Promise<string | ReplyError> =>
  askProxies(session, "list").catch((error: ReplyError) => error);

const killRemote = async (session: PinnedSession, ids: readonly number[]): Promise<void> =>
  void (ids.length > 0 && (await askProxies(session, `kill ${ids.join(" ")}`)));

const onWholeList = (write: ListWriter): PinnedRoute => ({
  handle(session) {
    const request = session.client.request();
    const pendingReply = session.client.reserveAwaitedReply();
    void readList(session).then(async (lines) => {
      if (session.client.isDisconnected) return;
      const { reply, killed } = runOnList(session, request, write, lines);
      await killRemote(session, killed).then(
        () => deliverReply(pendingReply, reply),
        (error: ReplyError) => pendingReply.fail(error),
      );
    });
  },
  // Inside a transaction, the owner runs PING in the command's place.
  plan(session, args) {
    const request = encodeRequest(wordsOf(args));
    let lines: string | ReplyError;
    const rewrite = (): Uint8Array => {
      const { reply, killed } = runOnList(session, request, write, lines);
      killRemote(session, killed).catch((error: ReplyError) => session.queue.disconnect(error.message));
      return reply;
    };
    const after = readList(session).then((result) => (lines = result));
    return { access: "read", after, adapt: () => ({ request: PING, rewrite }) };
  },
  isBarrier: true,
  isLocal: true,
});

function unblock(session: PinnedSession, args: Args): void {
  const { client } = session;
  const { id, how } = readUnblock(args);
  const target = clientWithId(client, id);
  const result =
    target === undefined
      ? askProxies(session, `unblock ${id} ${how}`).then((answers) => answers !== "")
      : unblockClient(target, how);
  replyLater(client, result, (reply, isUnblocked) => reply.integer(isUnblocked ? 1 : 0));
}

export const CLIENT_LIST_ROUTES: readonly (readonly [string, PinnedRoute])[] = [
  ["client|list", onWholeList(writeList)],
  ["client|kill", onWholeList(writeKill)],
  ["client|unblock", { handle: unblock, isBarrier: true, isLocal: true }],
];
