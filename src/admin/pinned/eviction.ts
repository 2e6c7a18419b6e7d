// Finds the pinned databases that an eviction policy can reach, for the warnings of `config set` and `doctor`.
import { type Info, numberedIn } from "../../resp/info-fields.ts";

export const EXEMPT_DIRECTIVE = "maxmemory-exempt-databases";

/** A node with pinned databases. `maxmemory` does not matter, because the policy also applies at the memory ceiling. */
export interface EvictionFacts {
  /** Undefined if unknown. */
  readonly policy: string | undefined;
  readonly exempt: readonly number[];
  /** The pinned databases of which the node has keys. */
  readonly used: readonly number[];
}

interface EvictionRisk<N> {
  readonly nodes: readonly N[];
  readonly message: string;
  readonly remedy: string;
}

/** Parses a list of databases from CONFIG GET or INFO. */
export const parseDatabases = (text = ""): number[] => text.match(/\d+/g)?.map(Number) ?? [];

export const exemptIn = (info: Info | undefined): number[] =>
  parseDatabases(info?.get("maxmemory_exempt_databases"));

/** Returns the attributes in INFO keyspace of the databases that have keys and are not exempt. */
export const evictableIn = (keyspace: Info | undefined, exempt: readonly number[]): Info[] =>
  [...numberedIn(keyspace, "db")].flatMap(([database, attributes]) =>
    exempt.includes(database) ? [] : [attributes],
  );

const sorted = (databases: readonly number[]): number[] => [...new Set(databases)].toSorted((a, b) => a - b);

/**
 * Checks every node against all databases in use, because a move or a failover can bring a database to any node.
 * Empty databases count only until the operator has exempted a pinned database.
 */
export function findEvictionRisk<N extends EvictionFacts>(all: readonly N[]): EvictionRisk<N> | undefined {
  const used = all.flatMap((node) => node.used);
  const reachedOn = ({ exempt }: N): number[] => used.filter((database) => !exempt.includes(database));
  const nodes = all
    .filter(({ policy = "noeviction" }) => policy !== "noeviction")
    .filter((node) => reachedOn(node).length > 0 || node.exempt.every((database) => database === 0));
  if (nodes.length === 0) return undefined;
  const reached = sorted(nodes.flatMap(reachedOn));
  const policies = [...new Set(nodes.map(({ policy }) => policy!))];
  const keys = policies.every((policy) => policy.startsWith("volatile-"))
    ? "keys with an expiry, such as the locks of a queue,"
    : "keys, such as the jobs of a queue,";
  const databases =
    reached.length === 0
      ? "every pinned database"
      : `pinned database${reached.length > 1 ? "s" : ""} ${reached.join(", ")}`;
  const wanted = sorted([...reached, ...all.flatMap(({ exempt }) => exempt)]);
  const value = wanted.some((database) => database > 0) ? wanted.join(" ") : "DATABASE ...";
  return {
    nodes,
    message: `maxmemory-policy ${policies.join(" or ")} can evict ${keys} from ${databases}.`,
    remedy: `Exempt each database that is not a cache: slotmesh config set ${EXEMPT_DIRECTIVE} "${value}"`,
  };
}
