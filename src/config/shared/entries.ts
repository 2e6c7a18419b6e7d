// The users and settings that belong to a cluster, as entries of a catalog. All texts are byte strings.
//
//   name          definition
//   acl:users     all users except the default user, one `NAME RULE ...` each. Passwords are hashes.
//   acl:default   the default user, in the same form
//   requirepass   the ACL rule for the password: `nopass` or a hash
//   DIRECTIVE     the value
//   reservation:  none. Its version is the greatest that an operator has reserved.
import { parseUser } from "../../acl/acl-file.ts";
import type { AclEnvironment } from "../../acl/catalog.ts";
import { RuleError } from "../../acl/rule-error.ts";
import { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER, type UserDefinitions } from "../../acl/users.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { Entry, VersionedCatalog } from "../../catalog/catalog.ts";
import { digest } from "../../io/hash.ts";
import { ReplyError } from "../../resp/errors.ts";
import { DIRECTIVES, findDirective, type Name } from "../directives.ts";

export interface SharedEntry extends Entry<readonly string[]> {
  /**
   * Only between nodes: `DIGEST NAME` for each user or directive for which the sender's own file applies. A receiver with
   * the same line keeps it too. Otherwise a new node would get a user that the operator has since removed from all files.
   * Further words name the parts of a `user` line that the operator has not edited (logins.ts).
   */
  readonly edited?: readonly string[];
}

export const USERS = "acl:users";
export const DEFAULT_RULES = "acl:default";
export const REQUIREPASS = "requirepass";
export const RESERVATION = "reservation:";

export const isSetting = ({ name }: Pick<SharedEntry, "name">): boolean => !name.includes(":");

/** True if the entry defines this directive or user. */
export function covers(entry: SharedEntry, name: string): boolean {
  if (isSetting(entry)) return name === entry.name;
  return entry.name === (name === DEFAULT_USER ? DEFAULT_RULES : USERS);
}

/** Exceeds every version counter. */
const ORPHAN_OFFSET = 2 ** 50;

/**
 * An orphan is an entry of a cluster that the node has left. It applies on that node alone. Its version counter is
 * negative, so any entry of another cluster replaces it.
 */
export const isOrphan = ({ version }: SharedEntry): boolean => version.counter < 0;

/** Keeps the order of the versions, which decides between `requirepass` and the default user's rules. */
export function asOrphan(entry: SharedEntry): SharedEntry {
  const { counter, origin } = entry.version;
  return isOrphan(entry) ? entry : { ...entry, version: { counter: counter - ORPHAN_OFFSET, origin } };
}

/** Changes an orphan's value without changing its place in the order of the versions. */
export function redefine(
  catalog: VersionedCatalog<readonly string[]>,
  orphan: SharedEntry,
  definition: readonly string[],
): void {
  catalog.forget(orphan.name, "local");
  catalog.put({ ...orphan, definition }, "local");
}

export const passwordRuleOf = (password: string): string =>
  password === "" ? "nopass" : `#${digest("sha256", bytesOf(password))}`;

/** The directives that identify a node, or that name its addresses, ports or files. */
const PER_NODE = [
  /^(.+-)?port$/,
  /^(cluster|replica)-announce-/,
  /^(bind|bind-source-addr|rdma-bind|unixsocket)$/,
  /^(dir|logfile|pidfile|cluster-config-file)$/,
  /^(availability-zone|cluster-host-state|replicaof)$/,
];

export const isPerNode = (name: string): boolean => PER_NODE.some((pattern) => pattern.test(name));

/** False for a protected directive, because an entry would bypass `enable-protected-configs`. */
export const isShareable = (name: string): name is Name =>
  findDirective(name) === name && DIRECTIVES[name as Name].change === "runtime" && !isPerNode(name);

export const encodeEntry = ({ name, version, definition, edited }: SharedEntry): string =>
  JSON.stringify([
    name,
    version.counter,
    version.origin,
    definition ?? [],
    ...(edited?.length ? [edited] : []),
  ]);

const MALFORMED = new ReplyError("ERR malformed entry of the cluster's users and settings");

const isByteText = (value: unknown): value is string =>
  typeof value === "string" && !/[^\0-\xff]/.test(value);
const isTextList = (value: unknown): value is string[] => Array.isArray(value) && value.every(isByteText);

/** Accepts any name, because a later release may have more directives. Throws a ReplyError. */
export function decodeEntry(text: string): SharedEntry {
  let fields: unknown;
  try {
    fields = JSON.parse(text);
  } catch {
    throw MALFORMED;
  }
  const [name, counter, origin, definition, edited = []] = Array.isArray(fields) ? (fields as unknown[]) : [];
  if (!isByteText(name) || !isByteText(origin) || !Number.isSafeInteger(counter)) throw MALFORMED;
  const version = { counter: counter as number, origin };
  if (name === RESERVATION) return { name, version, definition: undefined };
  if (!isTextList(definition) || !isTextList(edited)) throw MALFORMED;
  if (isSetting({ name }) && definition.length !== 1) throw MALFORMED;
  if (name === REQUIREPASS && !/^(nopass|#[0-9a-f]{64})$/.test(definition[0]!)) throw MALFORMED;
  return { name, version, definition, edited };
}

/** Returns the users of an entry. A user with a rule that this release lacks cannot log in. */
export function usersOf(entry: SharedEntry, environment: AclEnvironment): UserDefinitions {
  const users = new Map<string, UserRules>();
  for (const line of entry.definition!) {
    const [name = "", ...rules] = line.split(" ");
    try {
      users.set(name, parseUser(environment, name, rules));
    } catch (error) {
      if (!(error instanceof RuleError)) throw error;
      if (name === DEFAULT_USER) users.set(name, new UserRules(environment));
    }
  }
  return users;
}

const userNames = new WeakMap<SharedEntry, ReadonlySet<string>>();

/** Returns the names of an entry's users. They are cached, because callers ask once for each user. */
export function namesIn(entry: SharedEntry): ReadonlySet<string> {
  if (!userNames.has(entry))
    userNames.set(entry, new Set(entry.definition!.map((line) => line.split(" ", 1)[0]!)));
  return userNames.get(entry)!;
}
