// Checks, before any node changes, that new users lock out neither the operator nor the nodes themselves.
import { DEFAULT_USER } from "../../acl/users.ts";
import { byteText, fromUnicode } from "../../resp/byte-text.ts";
import type { Part } from "../../resp/encode.ts";
import { ignoreErrorReply } from "../live-cluster.ts";
import { OperatorError } from "../operator-error.ts";
import { type Definitions, displayed } from "./definitions.ts";
import { canRun, isAccepted, isAllowed, type Login, REPLICATION_COMMANDS, type UserLookup } from "./login.ts";
import { type NodeUsers, readPeerLogin } from "./node-users.ts";

/** The commands without which `acl apply` could not finish, or run again after a failure. */
const OPERATOR_COMMANDS = [
  "cluster|nodes",
  "acl|list",
  "acl|setuser",
  "acl|deluser",
  "acl|save",
  "config|rewrite",
];

const usersAfter = (current: Definitions, wanted: Definitions): UserLookup => ({
  get: (name) => wanted.get(name) ?? (name === DEFAULT_USER ? current.get(name) : undefined),
});

const textOf = (part: Part): string =>
  typeof part === "object" ? byteText(part) : fromUnicode(String(part));

/** Describes the access that the change takes from a login. Returns undefined if the login loses none. */
function lostAccess(
  current: Definitions,
  wanted: Definitions,
  login: Login,
  commands: readonly string[],
): string | undefined {
  const after = usersAfter(current, wanted);
  const { name } = login;
  const user = `the user ${displayed(name)}`;
  const rules = after.get(name)?.rules;
  if (rules === undefined) return `deletes ${user}`;
  if (!rules.isEnabled) return `disables ${user}`;
  if (isAccepted(current, login) && !isAccepted(after, login)) return `changes the password of ${user}`;
  const lost = commands.filter((each) => isAllowed(current, name, each) && !isAllowed(after, name, each));
  return lost.length === 0 ? undefined : `denies ${lost.join(", ")} to ${user}`;
}

/** Rejects with an OperatorError if the current connection's credentials would stop working on the node. */
export async function requireOperatorAccess({ node, users }: NodeUsers, wanted: Definitions): Promise<void> {
  const { username = DEFAULT_USER, password = "" } = node.target;
  // A client certificate can also select the user.
  const name = (await node.text("ACL", "WHOAMI").catch(ignoreErrorReply)) ?? username;
  const loss = lostAccess(
    users,
    wanted,
    { name: textOf(name), password: textOf(password) },
    OPERATOR_COMMANDS,
  );
  if (loss !== undefined)
    throw new OperatorError(
      `the file ${loss}, which this command uses. Nothing was changed. ` +
        "First apply a file that only adds the new user or password, then connect with those credentials (--user, REDISCLI_AUTH).",
    );
}

function canMigrateSlots(users: UserLookup, login: Login): boolean {
  const hasAllKeys = users.get(login.name)?.rules.selectors.some(({ keys }) => keys.allowsAll) === true;
  return hasAllKeys && canRun(users, login, ["cluster|syncslots"]);
}

/**
 * Rejects with an OperatorError if replication would break. Masters are checked too, because a failover turns
 * them into replicas.
 * @returns warnings for the plan
 */
export async function checkPeerAccess(
  nodes: readonly NodeUsers[],
  wanted: Definitions,
  hasReplicas: boolean,
): Promise<string[]> {
  const warnings = new Set<string>();
  const logins = await Promise.all(nodes.map(({ node }) => readPeerLogin(node)));
  for (const [i, login] of logins.entries()) {
    const { node, users } = nodes[i]!;
    if (login === undefined) {
      warnings.add(
        "Warning: CONFIG GET cannot read masteruser and masterauth. Check that the file still accepts them.",
      );
      continue;
    }
    const master = hasReplicas
      ? nodes.find((each) => canRun(each.users, login, REPLICATION_COMMANDS))
      : undefined;
    const loss = master && lostAccess(master.users, wanted, login, REPLICATION_COMMANDS);
    if (loss !== undefined)
      throw new OperatorError(
        `the file ${loss}, which ${node.address} uses for replication. Nothing was changed. ` +
          "First apply a file that only adds the new user or password, then set masteruser and masterauth on every node.",
      );
    if (canMigrateSlots(users, login) && !canMigrateSlots(usersAfter(users, wanted), login))
      warnings.add(
        `Warning: the nodes will be unable to migrate slots as the user ${displayed(login.name)}. Set masteruser and masterauth to a user with all keys and commands.`,
      );
  }
  return [...warnings];
}
