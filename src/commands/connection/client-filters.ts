// Client filters of CLIENT LIST and CLIENT KILL. Both the server and the proxy use this code.
// The filters are those of Valkey. An invalid request gets the error of Redis, which has fewer filters.
import { DATABASE_COUNT } from "../../../assembly/abi.ts";
import type { User, Users } from "../../acl/users.ts";
import { lowerAscii } from "../../base/ascii.ts";
import type { Args } from "../../engine/args.ts";
import {
  BAD_CLIENT_ID,
  CLIENT_ID_NOT_POSITIVE,
  NO_SUCH_CLIENT,
  ReplyError,
  SYNTAX,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ClientKind } from "../client.ts";
import type { WithLibrary } from "./client-line.ts";

export interface FilterableClient extends Readonly<WithLibrary> {
  readonly id: number;
  readonly kind: ClientKind;
  /** Undefined for the client of another proxy, if this proxy lacks its user. */
  readonly user: User | undefined;
  readonly address: string;
  readonly localAddress: string;
  readonly name: string;
  readonly createdAtMs: number;
  readonly lastActiveAtMs: number;
  readonly followsRedirects?: boolean;
  /** Closes the connection after the pending replies have been sent. */
  finish(): void;
  /** Closes the connection immediately and logs `reason`. */
  close(reason: string): void;
}

export interface FilterableClients<Client extends FilterableClient> {
  /** In the order in which they connected. */
  readonly all: readonly Client[];
  readonly caller: Client;
  readonly users: Users;
  readonly nowMs: number;
  flagsOf(client: Client): string;
  databaseOf(client: Client): number;
}

type Clients = FilterableClients<FilterableClient>;
type Filter = (client: FilterableClient) => boolean;

/** The flags of CLIENT LIST in Valkey. Some never occur in slotmesh. */
const FLAGS = /^[ABEIMNOPRSTUbcdeirtux]*$/;

const KINDS: Readonly<Record<string, ClientKind>> = {
  normal: "normal",
  slave: "replica",
  replica: "replica",
  pubsub: "pubsub",
  master: "master",
  primary: "master",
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
  const startsWithId = args.count > 3 && args.is(2, "ID");
  const ids = integersFrom(args, 3);
  if (startsWithId && ids.length === args.count - 3) {
    // A plain list of IDs also determines the order.
    const byId = new Map(clients.all.map((client) => [client.id, client]));
    return ids.flatMap((id) => byId.get(id) ?? []);
  }
  try {
    return clients.all.filter(readFilters(args, clients, false));
  } catch (error) {
    if (!(error instanceof ReplyError) || (args.count === 4 && args.is(2, "TYPE"))) throw error;
    throw startsWithId ? BAD_CLIENT_ID : SYNTAX;
  }
}

/** Executes CLIENT KILL in its old (`ip:port`) or new (filter) form. May throw a ReplyError. */
export function killClients(args: Args, clients: Clients, reply: Reply): void {
  const isOldForm = args.count === 3;
  const matching = clients.all.filter(
    isOldForm ? hasText("address", args.latin1(2)) : readFilters(args, clients, true),
  );
  for (const client of matching) {
    if (client === clients.caller) client.finish();
    else client.close("killed by CLIENT KILL");
  }
  if (!isOldForm) return reply.integer(matching.length);
  if (matching.length === 0) throw NO_SUCH_CLIENT;
  reply.ok();
}

/** Combines the filters of a request. If a filter is repeated, the last one counts. */
function readFilters(args: Args, clients: Clients, skipsCallerByDefault: boolean): Filter {
  const byName = new Map<string, Filter>();
  if (skipsCallerByDefault) byName.set("skipme", (client) => client !== clients.caller);
  for (let i = 2; i < args.count;) {
    if (i + 1 >= args.count) throw SYNTAX;
    const word = lowerAscii(args.latin1(i++));
    const name = word.replace(/^not-(?!skipme|maxage|idle)/, "");
    const filter = readFilter(name, args, i, clients);
    byName.set(word, name === word ? filter : (client) => !filter(client));
    i += name === "id" ? integersFrom(args, i).length : 1;
  }
  const filters = [...byName.values()];
  return (client) => filters.every((filter) => filter(client));
}

/** @param index the position of the filter's value */
function readFilter(name: string, args: Args, index: number, clients: Clients): Filter {
  const text = args.latin1(index);
  switch (name) {
    case "addr":
      return hasText("address", text);
    case "laddr":
      return hasText("localAddress", text);
    case "name":
      return hasText("name", text);
    case "lib-name":
      return hasText("libraryName", text);
    case "lib-ver":
      return hasText("libraryVersion", text);
    case "type":
      return hasText("kind", kindAt(args, index));
    case "ip":
      return ({ address }) => address.replace(/^\[|\]?:\d+$/g, "") === text;
    case "id":
      return hasId(integersFrom(args, index));
    case "maxage":
      return isOlderThan(args.integer(index), clients);
    case "idle":
      return isIdleFor(args.integer(index), clients);
    case "db":
      return usesDatabase(args.integer(index), clients);
    case "flags":
      return hasFlags(text, clients);
    case "user":
      if (clients.users.get(text) === undefined) throw new ReplyError(`ERR No such user '${text}'`);
      return ({ user }) => user === clients.users.get(text);
    case "capa":
      if (/[^r]/.test(text)) throw SYNTAX;
      return ({ followsRedirects }) => text === "" || followsRedirects === true;
    case "skipme":
      if (!args.is(index, "YES") && !args.is(index, "NO")) throw SYNTAX;
      return (client) => client !== clients.caller || args.is(index, "NO");
    default:
      throw SYNTAX;
  }
}

/** Returns the consecutive integer arguments that start at `index`. */
function integersFrom(args: Args, index: number): number[] {
  const values: number[] = [];
  for (let i = index; i < args.count; i++) {
    const value = args.integer(i);
    if (value === undefined) break;
    values.push(Number(value));
  }
  return values;
}

/** An empty text does not match a field that is not set. */
function hasText(field: keyof FilterableClient, text: string): Filter {
  return (client) => text !== "" && client[field] === text;
}

function hasId(ids: readonly number[]): Filter {
  if ((ids[0] ?? 0) < 1) throw CLIENT_ID_NOT_POSITIVE;
  if (ids.some((id) => id < 1)) throw SYNTAX;
  const wanted = new Set(ids);
  return ({ id }) => wanted.has(id);
}

function isOlderThan(seconds: bigint | undefined, { nowMs }: Clients): Filter {
  if (seconds !== undefined && seconds > 0)
    return ({ createdAtMs }) => (nowMs - createdAtMs) / 1000 >= seconds;
  const reason = seconds === undefined ? "is not an integer or out of range" : "should be greater than 0";
  throw new ReplyError(`ERR maxage ${reason}`);
}

function isIdleFor(seconds: bigint | undefined, { nowMs }: Clients): Filter {
  if (seconds === undefined || seconds < 1) throw SYNTAX;
  return ({ lastActiveAtMs }) => (nowMs - lastActiveAtMs) / 1000 >= seconds;
}

function usesDatabase(database: bigint | undefined, clients: Clients): Filter {
  if (database === undefined || database < 0 || database >= DATABASE_COUNT) throw SYNTAX;
  return (client) => clients.databaseOf(client) === Number(database);
}

function hasFlags(text: string, clients: Clients): Filter {
  if (!FLAGS.test(text)) throw SYNTAX;
  const flags = [...new Set(text)];
  return (client) => flags.every((flag) => clients.flagsOf(client).includes(flag));
}
