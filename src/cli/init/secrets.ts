// The passwords, the users and the configuration that all hosts share. The operator edits them after the first run.
import { guaranteeLines } from "../../admin/text/guarantees.ts";
import { configuredPeerLogin, isAccepted } from "../../admin/users/login.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { commandTable } from "../../commands/families.ts";
import type { Config } from "../../config/config.ts";
import { configure } from "../../config/start.ts";
import { configuredUsers } from "../../config/users.ts";
import { escapePattern } from "../../io/glob.ts";
import { digest } from "../../io/hash.ts";
import { randomHex } from "../../io/random.ts";
import type { InitDirectory } from "./directory.ts";

const SECRET_BYTES = 32;
const ALL_RULES = "~* &* +@all";
/** RQ's workers need CLIENT LIST to start, and redis-om sends FT.DROPINDEX before it creates an index. */
export const APP_RULES = `${ALL_RULES} -@dangerous -function -script +script|load +script|exists +info +client|list +@search`;

export const REDIRECT_TO_NAMES = "cluster-preferred-endpoint-type hostname";

/** @param usesNames true to redirect clients to the hosts' names instead of their IP addresses */
export function createSecrets(directory: InitDirectory, usesNames: boolean): void {
  directory.keep("shared.conf", () =>
    [
      "# The settings of all hosts. Edit the file beside ca.key: slotmesh init replaces the copies in the hosts' folders.",
      "tls-cluster yes",
      "tls-replication yes",
      "tls-cert-file $CONFIG_DIR/node.crt",
      "tls-key-file $CONFIG_DIR/node.key",
      "tls-ca-cert-file $CONFIG_DIR/ca.crt",
      "# Clients use passwords. The bus always requires a certificate.",
      "tls-auth-clients no",
      "aclfile $CONFIG_DIR/users.acl",
      "masteruser node",
      `masterauth ${randomHex(SECRET_BYTES)}`,
      `cluster-bus-secret ${randomHex(SECRET_BYTES)}`,
      "# Each database from 1 up lives whole on one shard. Database 0 is sharded by key.",
      "cluster-pinned-databases yes",
      ...(usesNames ? [REDIRECT_TO_NAMES] : []),
      "",
    ].join("\n"),
  );
  directory.keep("users.acl", () =>
    [
      "user default off",
      userLine("admin", keepPassword(directory, "admin"), ALL_RULES),
      // A host's proxy forwards all requests as this user.
      userLine("node", readSharedConfig(directory).text("masterauth"), ALL_RULES),
      userLine("app", keepPassword(directory, "app"), APP_RULES),
      "",
    ].join("\n"),
  );
}

/** Returns the password in the user's file, and creates the file if it is missing. */
export const keepPassword = (directory: InitDirectory, user: string): string =>
  directory.keep(`${user}.password`, () => `${randomHex(SECRET_BYTES)}\n`).trim();

export const userLine = (user: string, password: string, rules: string): string =>
  `user ${user} on #${digest("sha256", password)} ${rules}`;

export function readSharedConfig(directory: InitDirectory): Config {
  directory.require("shared.conf");
  return configure([escapePattern(fromUnicode(directory.pathOf("shared.conf"))), "--tls-port 7000"]);
}

export function readGuarantees(directory: InitDirectory): string[] {
  const config = readSharedConfig(directory);
  // A host has an AOF even with `save ""`.
  if (!config.loaded.has("appendonly")) config.record("appendonly", ["yes"]);
  return guaranteeLines((name) => [config.text(name)], true);
}

export const pinsDatabases = (directory: InitDirectory): boolean =>
  readSharedConfig(directory).flag("cluster-pinned-databases");

/** Returns undefined if there is no configuration yet. */
export function redirectsToNames(directory: InitDirectory): boolean | undefined {
  if (directory.read("shared.conf") === undefined) return undefined;
  return readSharedConfig(directory).value("cluster-preferred-endpoint-type") === "hostname";
}

/** Throws if a host could not start with the files as the operator has left them. */
export function checkSharedFiles(directory: InitDirectory): void {
  directory.require("users.acl");
  const config = readSharedConfig(directory);
  if (isAccepted(configuredUsers(config, commandTable), configuredPeerLogin(config))) return;
  throw new OperatorError(
    `${directory.pathOf("users.acl")} rejects the masteruser and masterauth of shared.conf: give both files the nodes' current password`,
  );
}
