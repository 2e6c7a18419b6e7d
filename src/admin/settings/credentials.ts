// Keeps a change of the credentials that nodes present to each other from breaking replication or the bus.
import { DEFAULT_USER } from "../../acl/users.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../client/errors.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import type { Server, Settings } from "./node-settings.ts";
import { type Credentials, isLoginFailure, openServer } from "./servers.ts";

/** The directives with which nodes authenticate each other. A node that missed a change would be locked out. */
export const SHARED_CREDENTIALS: ReadonlySet<string> = new Set([
  "requirepass",
  "masterauth",
  "masteruser",
  "cluster-bus-secret",
  "tls-cluster",
]);

/** The directives that can make a node refuse new connections. */
export const ADMISSION_DIRECTIVE = /^(requirepass|protected-mode|maxclients|tls-.*)$/;

/** The directives that the functions below need from each node. */
export const LOGIN_DIRECTIVES = ["masteruser", "masterauth", "aclfile", "tls-auth-clients-user"] as const;

/** Returns the credentials of a password and an optional user. Without a password, a node sends no AUTH. */
export const credentialsFor = (password: string, user = ""): Credentials => ({
  username: password === "" || user === "" ? undefined : bytesOf(user),
  password: password === "" ? undefined : bytesOf(password),
});

const logsInByCertificate = (settings: Settings): boolean =>
  !settings.get("masterauth") && settings.get("tls-auth-clients-user")?.toLowerCase() === "cn";

/** True if the node logs in to other nodes as the default user, whose password is `requirepass`. */
export const logsInAsDefault = (settings: Settings): boolean =>
  !logsInByCertificate(settings) &&
  (!settings.get("masterauth") || ["", DEFAULT_USER].includes(settings.get("masteruser") ?? ""));

/**
 * Returns the reason why a server rejects the login of a node, or undefined if all logins work. Every pair counts,
 * because a failover can make any node the master of another.
 * @param nodes the settings of each node
 */
export async function peerLoginProblem(
  servers: readonly Server[],
  nodes: readonly Settings[],
): Promise<string | undefined> {
  const logins = new Map(
    nodes
      .filter((settings) => !logsInByCertificate(settings))
      .map((settings) => credentialsFor(settings.get("masterauth") ?? "", settings.get("masteruser")))
      .map((login) => [JSON.stringify(login), login]),
  );
  for (const login of logins.values()) {
    const problems = await Promise.all(servers.map((server) => loginProblem(server, login)));
    const index = problems.findIndex((problem) => problem !== undefined);
    if (index >= 0) return `replicas cannot log in to ${servers[index]!.address}: ${problems[index]}`;
  }
  return undefined;
}

/** Returns the password hashes of the default user. `requirepass` does not show a password set by an ACL rule. */
export async function defaultPasswordsOf(server: Server): Promise<string[]> {
  const user = await server.ask("ACL", "GETUSER", DEFAULT_USER).catch(ignoreErrorReply);
  const hashes = fieldsOf(user).get("passwords");
  return Array.isArray(hashes) ? hashes.map(String) : [];
}

/**
 * Rejects with an OperatorError unless the server admits a new connection of the operator.
 * @param newPassword the default user's password, if it has just changed
 */
export async function requireAdmission(server: Server, newPassword: string | undefined): Promise<void> {
  const logins = newPassword === undefined ? [{}] : [credentialsFor(newPassword), {}];
  const reasons: string[] = [];
  for (const login of logins) {
    try {
      return await ping(server, login);
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
      if (
        error instanceof NodeReplyError &&
        !isLoginFailure(error) &&
        !/^DENIED|max number/.test(error.reply)
      )
        return;
      reasons.push(error.message);
    }
  }
  throw new OperatorError(`the new value would lock you out: ${reasons[0]}`);
}

async function ping(server: Server, login: Credentials): Promise<void> {
  const peer = await openServer({ ...server.target, ...login });
  await peer.ask("PING").finally(() => peer.close());
}

async function loginProblem(server: Server, login: Credentials): Promise<string | undefined> {
  try {
    await ping(server, login);
  } catch (error) {
    if (!(error instanceof NodeReplyError)) throw error;
    if (isLoginFailure(error)) return error.reply;
  }
  const verdict = await server
    .ask("ACL", "DRYRUN", login.username ?? DEFAULT_USER, "PSYNC", "?", "-1")
    .catch(ignoreErrorReply);
  return verdict === undefined || verdict === "OK" ? undefined : "the user may not run PSYNC";
}
