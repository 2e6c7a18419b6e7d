// Copies a cluster's users to a node that joins it. The cluster state alone would not do: Redis and Valkey nodes have
// none, and it lacks the changes of ACL SETUSER.
import { DEFAULT_USER } from "../../acl/users.ts";
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../client/errors.ts";
import { keepWords } from "../../config/shared/messages.ts";
import type { Target } from "../../client/resp-client.ts";
import { LiveNode } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { copyEntries } from "../settings/shared.ts";
import { displayed } from "./definitions.ts";
import { changesBetween, type UserChange } from "./differences.ts";
import { canRun, isCertified, REPLICATION_COMMANDS, userOf } from "./login.ts";
import { NodeLogins, operatorLogin } from "./node-logins.ts";
import { NodeUsers, unsavedWarning } from "./node-users.ts";

export interface UserCopy {
  /** Lines for the plan that the operator confirms. */
  readonly plan: readonly string[];
  run(ui: OperatorUi): Promise<void>;
}

export const NO_COPY: UserCopy = { plan: [], run: async () => {} };

/** Connects to a new node. If the node does not have the operator's user yet, connects as the default user. */
export async function openNewNode(target: Target): Promise<LiveNode> {
  try {
    return await LiveNode.open(target);
  } catch (error) {
    const hasLogin = target.username !== undefined || target.password !== undefined;
    if (!(error instanceof NodeReplyError) || !hasLogin) throw error;
    return await LiveNode.open({ ...target, username: DEFAULT_USER }).catch(() => Promise.reject(error));
  }
}

/** Rejects with an OperatorError if the new node could not work with the cluster's users. */
export async function planUserCopy(entry: LiveNode, node: LiveNode, isReplica: boolean): Promise<UserCopy> {
  const source = await NodeUsers.read(entry).catch((error: unknown) => {
    if (error instanceof NodeReplyError) return error;
    throw error;
  });
  if (source instanceof NodeReplyError) {
    if (entry.target.username !== undefined && node.target.username !== entry.target.username) throw source; // the new node needs the operator's user
    const isDenied = source.reply.startsWith("NOPERM");
    return isDenied
      ? { ...NO_COPY, plan: [`Warning: the users are not copied: ${source.message}`] }
      : NO_COPY;
  }
  const warnings = await checkLogins(source, node, isReplica);
  // A node without ACL can join a cluster that has only the default user.
  const reading = NodeUsers.read(node);
  const target = await (source.users.size === 1 ? reading.catch(ignoreErrorReply) : reading);
  const changes =
    target &&
    changesBetween(target.users, source.users, (name) => source.hasName(name) && target.hasName(name));
  if (target === undefined) return { ...NO_COPY, plan: warnings };
  await target.requireDatabaseRules(source.users);
  if (!changes?.length) {
    const run = async (): Promise<void> => {
      if (await copyEntries(entry, node)) await target.save().catch(ignoreErrorReply);
    };
    return { plan: warnings, run };
  }
  return {
    plan: [
      `${node.address} receives the users of ${entry.address}:`,
      ...changes.map(({ text }) => `  ${text}`),
      ...warnings,
    ],
    run: (ui) => copy(target, changes, entry, ui),
  };
}

async function checkLogins(
  { node: entry, users }: NodeUsers,
  node: LiveNode,
  isReplica: boolean,
): Promise<string[]> {
  const [own, other = own] = await Promise.all([NodeLogins.read(node), NodeLogins.read(entry)]);
  if (own === undefined || other === undefined) return [];
  const needsCertificate =
    isCertified(users, operatorLogin(entry.target, other.logsInByCertificate)) &&
    !canRun(users, operatorLogin(entry.target, false), ["cluster|nodes"]);
  if (needsCertificate && !own.logsInByCertificate)
    throw new OperatorError(
      `${node.address} would not log this command in by its certificate: set its tls-auth-clients and tls-auth-clients-user as on the other nodes`,
    );
  const login = own.loginAt(other, "tls-replication");
  if (login === undefined || canRun(users, login, REPLICATION_COMMANDS)) return [];
  const alternative =
    login.commonName === undefined
      ? ""
      : `, or let the user ${displayed(login.commonName)} of its certificate replicate`;
  const problem = `${node.address} cannot replicate as the user ${displayed(userOf(users, login))}: set its masteruser and masterauth as on the other nodes${alternative}`;
  if (isReplica) throw new OperatorError(problem);
  return [`Warning: ${problem}.`];
}

async function copy(
  target: NodeUsers,
  changes: readonly UserChange[],
  entry: LiveNode,
  ui: OperatorUi,
): Promise<void> {
  const { node } = target;
  const { username, password, tls } = entry.target;
  ui.interruptMessage = () =>
    `Interrupted: ${node.address} may have some of the users. Run the same command again to resume.`;
  // The connection may use the default user, so switch to the operator's user before the default user changes.
  for (const change of changes) if (change.name !== DEFAULT_USER) await target.apply(change);
  if (username !== undefined) await node.ask("AUTH", username, password ?? "");
  else if (password === undefined && tls?.commonName !== undefined) await node.reconnect();
  for (const change of changes) if (change.name === DEFAULT_USER) await target.apply(change);
  const hasEntries = await copyEntries(entry, node);
  try {
    if (!(await target.save()) && !hasEntries) ui.printLine(unsavedWarning([node.address]));
  } catch (error) {
    if (!(error instanceof NodeReplyError)) throw error;
    // Otherwise a restart would restore the users of a cluster that the node has left.
    await node.ask("REPLCONF", ...keepWords(node.id)).catch(ignoreErrorReply);
    ui.printLine(`Warning: the users were not saved: ${error.message}`);
  }
}
