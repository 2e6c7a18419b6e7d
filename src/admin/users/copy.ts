// Copies a cluster's users to a node that joins it. The cluster state alone would not do: Redis and Valkey nodes have
// none, and it lacks the changes of ACL SETUSER.
import { DEFAULT_USER } from "../../acl/users.ts";
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../client/errors.ts";
import { readOptionalInfo } from "../../client/info.ts";
import { keepWords } from "../../config/shared/messages.ts";
import type { Target } from "../../client/resp-client.ts";
import { LiveNode } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { readSettings } from "../settings/node-settings.ts";
import { copyEntries, readEntries } from "../settings/shared.ts";
import { displayed } from "./definitions.ts";
import { changesBetween, type UserChange } from "./differences.ts";
import { canRun, isCertified, REPLICATION_COMMANDS, userOf } from "./login.ts";
import { NodeLogins, operatorLogin } from "./node-logins.ts";
import { NodeUsers, unsavedText } from "./node-users.ts";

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

/** Rejects with an OperatorError if the new node could not receive or keep the cluster's users, or work with them. */
export async function planUserCopy(entry: LiveNode, node: LiveNode, isReplica: boolean): Promise<UserCopy> {
  const source = await NodeUsers.read(entry).catch((error: unknown) => {
    if (error instanceof NodeReplyError) return error;
    throw error;
  });
  if (source instanceof NodeReplyError) {
    if (entry.target.username !== undefined && node.target.username !== entry.target.username) throw source; // the new node needs the operator's user
    if (!source.reply.startsWith("NOPERM")) return NO_COPY;
    throw new OperatorError(
      `cannot copy the cluster's users: ${source.message}. Use an administrator's login.`,
    );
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
  if ((await readEntries(entry)).length === 0 && (await lacksFiles(node)))
    throw new OperatorError(
      `${unsavedText([node.address])} Start the node with one of them. Nothing was changed.`,
    );
  return {
    plan: [
      `${node.address} receives the users of ${entry.address}:`,
      ...changes.map(({ text }) => `  ${text}`),
      ...warnings,
    ],
    run: (ui) => copy(target, changes, entry, ui),
  };
}

/** Returns true if the node is known to have neither a configuration file nor an ACL file. */
async function lacksFiles(node: LiveNode): Promise<boolean> {
  const settings = await readSettings(node, "aclfile").catch(ignoreErrorReply);
  return (
    settings?.get("aclfile") === "" && (await readOptionalInfo(node, "server")).get("config_file") === ""
  );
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
    if (!(await target.save()) && !hasEntries) throw new OperatorError(unsavedText([node.address]));
  } catch (error) {
    if (!(error instanceof NodeReplyError)) throw error;
    // Otherwise a restart would restore the users of a cluster that the node has left.
    await node.ask("REPLCONF", ...keepWords(node.id)).catch(ignoreErrorReply);
    if (!hasEntries)
      throw new OperatorError(
        `the users were not saved: ${error.message}\nPut them into the files of ${node.address}, then run the same command again.`,
      );
    ui.printLine(`Warning: the users are stored as cluster state, but not in a file: ${error.message}`);
  }
}
