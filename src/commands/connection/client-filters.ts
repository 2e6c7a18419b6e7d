// Client filters of CLIENT LIST and CLIENT KILL. Both the server and the proxy use this code.
import type { User, Users } from "../../acl/users.ts";
import type { Args } from "../../engine/args.ts";
import {
  BAD_CLIENT_ID,
  CLIENT_ID_NOT_POSITIVE,
  NO_SUCH_CLIENT,
  ReplyError,
  SYNTAX,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ClientKind } from "../context.ts";

export interface FilterableClient {
  readonly id: number;
  readonly kind: ClientKind;
  readonly user: User;
  readonly address: string;
  readonly localAddress: string;
  /** Closes the connection after the pending replies have been sent. */
  finish(): void;
  /** Closes the connection immediately and logs `reason`. */
  close(reason: string): void;
}

export interface FilterableClients<Client extends FilterableClient> {
  /** Returns all clients in the order in which they connected. */
  all(): Iterable<Client>;
  get(id: number): Client | undefined;
}

const KINDS: Readonly<Record<string, ClientKind>> = {
  normal: "normal",
  slave: "replica",
  replica: "replica",
  pubsub: "pubsub",
  master: "master",
};

function kindAt(args: Args, index: number): ClientKind {
  const word = args.latin1(index);
  const kind = Object.hasOwn(KINDS, word.toLowerCase()) ? KINDS[word.toLowerCase()] : undefined;
  if (kind === undefined) throw new ReplyError(`ERR Unknown client type '${word}'`);
  return kind;
}

/** Returns the clients that match the arguments of CLIENT LIST. Throws a ReplyError for invalid arguments. */
export function listedClients<Client extends FilterableClient>(
  args: Args,
  clients: FilterableClients<Client>,
): readonly Client[] {
  if (args.count === 2) return [...clients.all()];
  if (args.count === 4 && args.is(2, "TYPE")) {
    const kind = kindAt(args, 3);
    return [...clients.all()].filter((client) => client.kind === kind);
  }
  if (args.count < 4 || !args.is(2, "ID")) throw SYNTAX;
  const chosen: Client[] = [];
  for (let i = 3; i < args.count; i++) {
    const wanted = args.integer(i);
    if (wanted === undefined) throw BAD_CLIENT_ID;
    const client = clients.get(Number(wanted));
    if (client !== undefined) chosen.push(client);
  }
  return chosen;
}

/** The filters of a CLIENT KILL request. */
interface KillFilter {
  id?: bigint;
  kind?: ClientKind;
  user?: User | undefined;
  address?: string;
  localAddress?: string;
  skipMe: boolean;
}

/**
 * Executes CLIENT KILL in its old (`ip:port`) or new (filter) form. `me` is the calling client. May throw a
 * ReplyError.
 */
export function killClients<Client extends FilterableClient>(
  args: Args,
  clients: FilterableClients<Client>,
  me: Client,
  reply: Reply,
  users: Users,
): void {
  const isOldForm = args.count === 3;
  const filter = isOldForm ? { address: args.latin1(2), skipMe: false } : readKillFilter(args, users);
  const matching = [...clients.all()].filter((client) => matchesFilter(filter, client, me));
  for (const client of matching) {
    if (client === me) client.finish();
    else client.close("killed by CLIENT KILL");
  }
  if (!isOldForm) return reply.integer(matching.length);
  if (matching.length === 0) throw NO_SUCH_CLIENT;
  reply.ok();
}

function readKillFilter(args: Args, users: Users): KillFilter {
  const filter: KillFilter = { skipMe: true };
  for (let i = 2; i < args.count; i += 2) {
    if (i + 1 >= args.count) throw SYNTAX;
    if (args.is(i, "ID")) {
      const wanted = args.integer(i + 1);
      if (wanted === undefined || wanted < 1n) throw CLIENT_ID_NOT_POSITIVE;
      filter.id = wanted;
    } else if (args.is(i, "TYPE")) {
      filter.kind = kindAt(args, i + 1);
    } else if (args.is(i, "ADDR")) {
      filter.address = args.latin1(i + 1);
    } else if (args.is(i, "LADDR")) {
      filter.localAddress = args.latin1(i + 1);
    } else if (args.is(i, "USER")) {
      const user = args.latin1(i + 1);
      filter.user = users.get(user);
      if (filter.user === undefined) throw new ReplyError(`ERR No such user '${user}'`);
    } else if (args.is(i, "SKIPME") && (args.is(i + 1, "YES") || args.is(i + 1, "NO"))) {
      filter.skipMe = args.is(i + 1, "YES");
    } else {
      throw SYNTAX;
    }
  }
  return filter;
}

function matchesFilter(filter: KillFilter, client: FilterableClient, me: FilterableClient): boolean {
  if (filter.skipMe && client === me) return false;
  if (filter.id !== undefined && filter.id !== BigInt(client.id)) return false;
  if (filter.kind !== undefined && filter.kind !== client.kind) return false;
  if (filter.user !== undefined && filter.user !== client.user) return false;
  if (filter.address !== undefined && filter.address !== client.address) return false;
  return filter.localAddress === undefined || filter.localAddress === client.localAddress;
}
