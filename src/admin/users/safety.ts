// Checks, before any node changes, that new users lock out neither the operator nor the nodes themselves.
import { DEFAULT_USER } from "../../acl/users.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import { ignoreErrorReply, OperatorError } from "../../client/errors.ts";
import { type Definitions, displayed } from "./definitions.ts";
import {
  canRun,
  isAccepted,
  isAllowed,
  userOf,
  type Login,
  REPLICATION_COMMANDS,
  type UserLookup,
} from "./login.ts";
import { NodeLogins, operatorLogin, readReplicaUsers } from "./node-logins.ts";
import type { NodeUsers } from "./node-users.ts";

/** The commands without which `acl apply` could not finish, or run again after a failure. */
const OPERATOR_COMMANDS = [
  "cluster|nodes",
  "acl|list",
  "acl|setuser",
  "acl|deluser",
  "acl|save",
  "config|rewrite",
];

const UNKNOWN_LOGIN =
  "Warning: cannot read masteruser, masterauth or the client certificate of every node. Check that the file still accepts them.";

const usersAfter = (current: Definitions, wanted: Definitions): UserLookup => ({
  get: (name) => wanted.get(name) ?? (name === DEFAULT_USER ? current.get(name) : undefined),
});

/** Describes the access that the change takes from a login. Returns undefined if the login loses none. */
function lostAccess(
  current: Definitions,
  wanted: Definitions,
  login: Login,
  commands: readonly string[],
): string | undefined {
  const after = usersAfter(current, wanted);
  // With a certificate, creating or deleting the user that it names changes the user of the login.
  const [name, nextName] = [userOf(current, login), userOf(after, login)];
  const user = `the user ${displayed(name)}`;
  if (!isAccepted(after, login)) {
    const rules = after.get(name)?.rules;
    if (rules === undefined) return `deletes ${user}`;
    if (!rules.isEnabled) return `disables ${user}`;
    if (isAccepted(current, login)) return `changes the password of ${user}`;
  }
  const lost = commands.filter((each) => isAllowed(current, name, each) && !isAllowed(after, nextName, each));
  return lost.length === 0 ? undefined : `denies ${lost.join(", ")} to the user ${displayed(nextName)}`;
}

/** Like `lostAccess`, for a connection that is already logged in. */
const lostSession = (
  current: Definitions,
  wanted: Definitions,
  name: string,
  commands: readonly string[],
): string | undefined => lostAccess(current, wanted, { name, password: "", commonName: name }, commands);

/** Rejects with an OperatorError if the current connection's credentials would stop working on the node. */
export async function requireOperatorAccess({ node, users }: NodeUsers, wanted: Definitions): Promise<void> {
  const reported = await node.text("ACL", "WHOAMI").catch(ignoreErrorReply);
  const isByCertificate = (await NodeLogins.read(node))?.logsInByCertificate ?? reported !== DEFAULT_USER;
  const login = operatorLogin(node.target, isByCertificate);
  const name = reported === undefined ? userOf(users, login) : fromUnicode(reported);
  const loss =
    lostSession(users, wanted, name, OPERATOR_COMMANDS) ??
    lostAccess(users, wanted, login, OPERATOR_COMMANDS);
  if (loss !== undefined)
    throw new OperatorError(
      `the file ${loss}, which this command uses. Nothing was changed. ` +
        "First apply a file that only adds the new user or password, then connect with those credentials (--user and REDISCLI_AUTH, or --cert).",
    );
}

function canMigrateSlots(users: UserLookup, login: Login): boolean {
  const hasAllKeys =
    users.get(userOf(users, login))?.rules.selectors.some(({ keys }) => keys.allowsAll) === true;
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
  const logins = await Promise.all(nodes.map(({ node }) => NodeLogins.read(node)));
  for (const [i, own] of logins.entries())
    for (const [j, { users }] of nodes.entries()) {
      const login = own?.loginAt(logins[j] ?? own, "tls-replication");
      if (login === undefined) warnings.add(UNKNOWN_LOGIN);
      else if (hasReplicas && canRun(users, login, REPLICATION_COMMANDS))
        refuseLoss(lostAccess(users, wanted, login, REPLICATION_COMMANDS), nodes[i]!.node.address, login);
      const migration = own?.loginAt(logins[j] ?? own, "tls-cluster");
      if (
        migration &&
        canMigrateSlots(users, migration) &&
        !canMigrateSlots(usersAfter(users, wanted), migration)
      )
        warnings.add(
          `Warning: the nodes will be unable to migrate slots as the user ${displayed(userOf(users, migration))}. Set masteruser and masterauth to a user with all keys and commands.`,
        );
    }
  if (warnings.has(UNKNOWN_LOGIN))
    for (const { node, users } of nodes)
      for (const name of await readReplicaUsers(node))
        refuseLoss(lostSession(users, wanted, name, REPLICATION_COMMANDS), `a replica of ${node.address}`);
  return [...warnings];
}

function refuseLoss(loss: string | undefined, replica: string, login?: Login): void {
  if (loss === undefined) return;
  const remedy =
    login?.commonName === undefined
      ? "First apply a file that only adds the new user or password, then set masteruser and masterauth on every node."
      : `The node's certificate names the user ${displayed(login.commonName)}: enable that user with +ping +psync +replconf.`;
  throw new OperatorError(
    `the file ${loss}, which ${replica} uses for replication. Nothing was changed. ${remedy}`,
  );
}
