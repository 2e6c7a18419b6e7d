// Predicts whether credentials are accepted, and which commands they may run.
import type { UserRules } from "../../acl/user-rules.ts";
import { DEFAULT_USER } from "../../acl/users.ts";
import { bytesOf, fromUnicode } from "../../base/byte-text.ts";
import type { Target } from "../../client/resp-client.ts";
import { commandTable } from "../../commands/families.ts";
import { allowsRow } from "../../commands/permissions.ts";
import type { Config } from "../../config/config.ts";
import { environment } from "./definitions.ts";

/** Credentials as byte strings. */
export interface Login {
  readonly name: string;
  /** Empty if there is no password. */
  readonly password: string;
  /** The CN of the client's certificate, if the server has `tls-auth-clients-user CN`. */
  readonly commonName?: string | undefined;
}

/** The users of a running node, of a configuration or of an ACL file. */
export interface UserLookup {
  get(name: string): { readonly rules: UserRules } | undefined;
}

/** The commands that a replica sends to its master. */
export const REPLICATION_COMMANDS = ["psync", "replconf"] as const;

export const defaultLogin = (config: Config): Login => ({
  name: DEFAULT_USER,
  password: config.text("requirepass"),
});

/** Returns the credentials that a node presents to other nodes. Without `masterauth`, a node sends no AUTH. */
export const peerLogin = (masteruser: string, masterauth: string): Login => ({
  name: masteruser === "" || masterauth === "" ? DEFAULT_USER : masteruser,
  password: masterauth,
});

export const configuredPeerLogin = (config: Config): Login =>
  peerLogin(config.text("masteruser"), config.text("masterauth"));

/** True if a node with these directives logs a client in as the user that its certificate names. */
export const logsInByCertificate = (
  text: (name: "tls-auth-clients" | "tls-auth-clients-user") => string,
): boolean => text("tls-auth-clients-user").toLowerCase() === "cn" && text("tls-auth-clients") !== "no";

export const withCertificate = (login: Login, commonName: string | undefined): Login => ({
  ...login,
  commonName: commonName ? fromUnicode(commonName) : undefined,
});

/** True if the certificate selects the user. A password overrides the certificate, because the client sends AUTH. */
export const isCertified = (users: UserLookup, { password, commonName }: Login): boolean =>
  password === "" && commonName !== undefined && users.get(commonName)?.rules.isEnabled === true;

export const userOf = (users: UserLookup, login: Login): string =>
  isCertified(users, login) ? login.commonName! : login.name;

export function isAccepted(users: UserLookup, login: Login): boolean {
  if (isCertified(users, login)) return true;
  const { name, password } = login;
  const rules = users.get(name)?.rules;
  if (rules?.isEnabled !== true) return false;
  return rules.isPasswordless || rules.hasPassword(password);
}

/** True if the user may run the command, with all its subcommands. */
export function isAllowed(users: UserLookup, name: string, command: string): boolean {
  const selectors = users.get(name)?.rules.selectors ?? [];
  const { ids } = environment.catalog.commands.get(command)!;
  return ids.every((id) => selectors.some((selector) => allowsRow(selector, commandTable.rows[id]!)));
}

export const canRun = (users: UserLookup, login: Login, commands: readonly string[]): boolean =>
  isAccepted(users, login) && commands.every((command) => isAllowed(users, userOf(users, login), command));

/** Always names the user, because a server rejects `AUTH password` if its default user needs no password. */
export const credentialsOf = ({ name, password }: Login): Pick<Target, "username" | "password"> =>
  password === "" ? {} : { username: bytesOf(name), password: bytesOf(password) };
