// Chooses the credentials with which a supervisor and its sentinels connect to the nodes.
import {
  canRun,
  configuredPeerLogin,
  defaultLogin,
  isAccepted,
  type Login,
  peerLogin,
  logsInByCertificate,
  userOf,
  withCertificate,
  REPLICATION_COMMANDS,
} from "../../admin/users/login.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import { commandTable } from "../../commands/families.ts";
import type { Config } from "../../config/config.ts";
import { withShared } from "../../config/shared/stored.ts";
import { configure } from "../../config/start.ts";
import { loadTlsContext } from "../../config/tls.ts";
import { configuredUsers } from "../../config/users.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Member } from "./formation.ts";

const SUPERVISOR_COMMANDS = ["cluster", "info", "ping"];
const HOST_COMMANDS = [...SUPERVISOR_COMMANDS, "config|get", "config|set", "function|list", "function|load"];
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

/** The supervisor, the sentinels and the replicas all present the node's certificate. */
const certifiedName = (config: Config): string | undefined =>
  logsInByCertificate((name) => config.text(name)) ? loadTlsContext(config)?.commonName : undefined;

/**
 * Returns the login of the default user, of `masteruser` or of the certificate. Throws a StartError if none may
 * manage the node.
 */
export function supervisorLogin(config: Config): Login {
  const users = configuredUsers(config, commandTable);
  const clusterCommands = config.isDefault("cluster-host-state") ? SUPERVISOR_COMMANDS : HOST_COMMANDS;
  const commands = config.flag("cluster-enabled") ? clusterCommands : SENTINEL_COMMANDS;
  const commonName = certifiedName(config);
  const logins = [defaultLogin(config), configuredPeerLogin(config), peerLogin("", "")].map((each) =>
    withCertificate(each, commonName),
  );
  // Prefer an unrestricted user: `slotmesh chaos` sends further commands, and sentinels need a channel.
  const login =
    logins.find((each) => isAccepted(users, each) && !users.get(userOf(users, each))!.isRestricted) ??
    logins.find((each) => canRun(users, each, commands));
  if (login === undefined) throw accessError("manage the nodes", commands);
  return login;
}

/** Throws a StartError if replicas could not sync with their masters. */
export function requireReplicationAccess(config: Config): void {
  const login = withCertificate(configuredPeerLogin(config), certifiedName(config));
  if (!canRun(configuredUsers(config, commandTable), login, REPLICATION_COMMANDS))
    throw accessError("replicate", REPLICATION_COMMANDS);
}

/** Returns the configuration with which the node would start now. Throws a FatalConfigError or a DiskError. */
export function configOf(member: Member): Config {
  const [, file, ...flags] = member.args();
  return withShared(configure([fromUnicode(file!), ...flags]));
}

/** The proxy checks the clients' permissions itself, and forwards all requests as the supervisor's user. */
export function requireUnrestricted(member: Member): void {
  const users = configuredUsers(configOf(member), commandTable);
  if (users.get(userOf(users, member.login()))!.isRestricted)
    throw new StartError("--proxy-port needs a masteruser with the rules '~* &* +@all'");
}

const accessError = (action: string, commands: readonly string[]): StartError =>
  new StartError(
    `the configured credentials cannot ${action} (${commands.join(", ")}): ` +
      "define a user with 'on >PASSWORD ~* &* +@all', and set masteruser and masterauth to its name and password",
  );
