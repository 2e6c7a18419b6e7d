// Chooses the credentials with which `slotmesh cluster` and its sentinels connect to the nodes.
import {
  canRun,
  configuredPeerLogin,
  defaultLogin,
  isAccepted,
  type Login,
  REPLICATION_COMMANDS,
} from "../../admin/users/login.ts";
import { commandTable } from "../../commands/families.ts";
import type { Config } from "../../config/config.ts";
import { configuredUsers } from "../../config/users.ts";
import { StartError } from "../../io/serving/start-error.ts";

const SUPERVISOR_COMMANDS = ["cluster", "info", "ping"];
const SENTINEL_COMMANDS = [
  "info",
  "ping",
  "multi",
  "exec",
  "slaveof",
  "publish",
  "subscribe",
  "config|rewrite",
  "client|kill",
];

/** Returns the default user's login or else `masteruser`. Throws a StartError if neither may manage the node. */
export function supervisorLogin(config: Config): Login {
  const users = configuredUsers(config, commandTable);
  const commands = config.flag("cluster-enabled") ? SUPERVISOR_COMMANDS : SENTINEL_COMMANDS;
  const logins = [defaultLogin(config), configuredPeerLogin(config)];
  // Prefer an unrestricted user: `slotmesh chaos` sends further commands, and sentinels need a channel.
  const login =
    logins.find((each) => isAccepted(users, each) && !users.get(each.name)!.isRestricted) ??
    logins.find((each) => canRun(users, each, commands));
  if (login === undefined) throw accessError("manage the nodes", commands);
  return login;
}

/** Throws a StartError if replicas could not sync with their masters. */
export function requireReplicationAccess(config: Config): void {
  if (!canRun(configuredUsers(config, commandTable), configuredPeerLogin(config), REPLICATION_COMMANDS))
    throw accessError("replicate", REPLICATION_COMMANDS);
}

const accessError = (action: string, commands: readonly string[]): StartError =>
  new StartError(
    `the configured credentials cannot ${action} (${commands.join(", ")}): ` +
      "define a user with 'on >PASSWORD ~* &* +@all', and set masteruser and masterauth to its name and password",
  );
