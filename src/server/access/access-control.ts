// Applies a node's users to its clients: authenticates them, checks their requests, logs the denials, and
// disconnects clients that have lost their user or a subscribed channel.
import { type DenialContext, type DenialEvent, DenialLog } from "../../acl/denial-log.ts";
import { RuleError } from "../../acl/rule-error.ts";
import { parseScriptUser } from "../../acl/script-user.ts";
import { DEFAULT_USER, passwordRules, type User, type Users } from "../../acl/users.ts";
import { byteText, fromUnicode } from "../../base/byte-text.ts";
import { deniedName, requestDenied, scriptCallDenied } from "../../commands/acl/denials.ts";
import { describeClient } from "../../commands/connection/client-line.ts";
import type { Client } from "../../commands/client.ts";
import type { AccessControl } from "../../commands/context.ts";
import { type Denial, PermissionCheck } from "../../commands/permissions.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Config } from "../../config/config.ts";
import type { Args } from "../../engine/args.ts";
import { randomHex } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import { NO_PASSWORD, ReplyError, WRONG_PASSWORD } from "../../resp/errors.ts";
import type { Field } from "../../resp/info-fields.ts";
import { Emitter } from "../base/emitter.ts";
import { type ClientConnection, connectionOf } from "../connections/client.ts";
import type { Clients } from "../connections/clients.ts";
import { NodeAclFile } from "./acl-file.ts";

interface AccessParts {
  readonly users: Users;
  readonly clients: Clients;
  readonly table: CommandTable;
  /** The current request. */
  readonly args: Args;
  readonly memory: { readonly nowMs: number; readonly steadyMs: number };
  readonly config: Config;
  readonly log: Log;
}

export class NodeAccessControl implements AccessControl {
  readonly users: Users;
  readonly permissions: PermissionCheck;
  readonly denials = new DenialLog();
  readonly file: NodeAclFile;
  readonly randomHex = randomHex;
  /** Emitted after a user is created, changed or deleted. */
  readonly usersChanged = new Emitter();

  constructor(private readonly parts: AccessParts) {
    const { users, table, config, log } = parts;
    this.users = users;
    this.permissions = new PermissionCheck(table, config.number("databases"));
    this.file = new NodeAclFile(users, config, log);
    users.onChanged = (changed) => {
      this.#updateClients(changed);
      this.usersChanged.emit();
    };
    parts.clients.certificateUnmatched.on((client, username) =>
      this.#record(client, { reason: "tls-cert", object: "", username }),
    );
    config.watch("acllog-max-len", (count) => (this.denials.maxLength = count));
    config.onSet(["requirepass"], (hasChanged) => () => {
      if (hasChanged) users.set(DEFAULT_USER, passwordRules(config.text("requirepass")));
    });
    if (isRequirepassOverridden(users, config.text("requirepass")))
      log.warn("requirepass has no effect, because a 'user default' line sets the default user's passwords");
  }

  authenticate(client: Client, given: string | undefined, password: Uint8Array): void {
    const connection = connectionOf(client);
    const name = given ?? DEFAULT_USER;
    const user = this.#findUser(connection, given, password);
    if (user !== undefined) return connection.logIn(user);
    this.#record(connection, { reason: "auth", object: this.parts.args.latin1(0), username: name });
    throw WRONG_PASSWORD;
  }

  /**
   * The credentials of an intercepted URL stand for the default user. That gives a client no further permission,
   * because that user's own password still applies. Older clients send only the URL's password.
   */
  #findUser(
    { connection }: ClientConnection,
    given: string | undefined,
    password: Uint8Array,
  ): User | undefined {
    const { users } = this;
    const name = given ?? DEFAULT_USER;
    if (users.isNamedUser(name)) return users.authenticate(name, password);
    const logins = connection.urlLogins.filter(
      (each) => name === DEFAULT_USER || name === fromUnicode(each.username),
    );
    const { isPasswordless } = users.default.rules;
    if (logins.length === 0) {
      if (isPasswordless && given === undefined) throw NO_PASSWORD;
      return users.authenticate(name, password);
    }
    const accepted = logins.map((each) => fromUnicode(each.password));
    if (isPasswordless && !accepted.includes(byteText(password))) return undefined;
    return users.authenticate(DEFAULT_USER, password);
  }

  restrictScripts(client: Client, text: string): void {
    if (text === "") {
      connectionOf(client).scriptUser = undefined;
      return;
    }
    try {
      connectionOf(client).scriptUser = parseScriptUser(this.users.environment, text, client.user);
    } catch (error) {
      throw error instanceof RuleError ? new ReplyError(`ERR ${error.safeMessage}`) : error;
    }
  }

  /** Checks a request, by default the current one, and logs it if it is denied. */
  denial(client: ClientConnection, id: number, args = this.parts.args): Denial | undefined {
    const database = client.transaction?.queuedDatabase ?? client.database;
    const denial = this.permissions.denial(client.user, database, id, args);
    if (denial === undefined) return undefined;
    const object = deniedName(denial, this.parts.table.rows[id]!, args);
    this.#record(client, { reason: denial.reason, object, username: client.user.name });
    return denial;
  }

  /** Like `denial`, but returns the error for the client or for its script. */
  refusal(client: ClientConnection, id: number, args = this.parts.args): ReplyError | undefined {
    const denial = this.denial(client, id, args);
    if (denial === undefined) return undefined;
    const { isInScript, user } = client;
    const row = this.parts.table.rows[id]!;
    return (isInScript ? scriptCallDenied : requestDenied)(denial, row, user.name);
  }

  /** Returns the INFO fields that count denials. Valkey's field appears with its first denial. */
  denialFields(): Field[] {
    const { auth, command: cmd, key, channel, "tls-cert": tls_cert, database: db } = this.denials.totals;
    return Object.entries({ auth, cmd, key, channel, tls_cert, ...(db > 0 && { db }) }).map(
      ([name, count]) => [`acl_access_denied_${name}`, count],
    );
  }

  #record(client: ClientConnection, event: Pick<DenialEvent, "reason" | "object" | "username">): void {
    const { table, memory } = this.parts;
    const clientInfo = describeClient(client, table, memory.steadyMs);
    const times = { atMs: memory.nowMs, steadyAtMs: memory.steadyMs };
    this.denials.add({ ...event, ...times, context: contextOf(client), clientInfo });
  }

  #updateClients(changed: ReadonlySet<User>): void {
    for (const client of this.parts.clients.all()) {
      if (!changed.has(client.user)) continue;
      client.updateAuthGate();
      if (client.user.isDeleted) disconnect(client, "its ACL user was deleted or reloaded");
      else if (client.subscriptions !== undefined && !client.user.canStaySubscribed(client.subscriptions))
        disconnect(client, "its ACL user lost a subscribed channel");
    }
  }
}

function isRequirepassOverridden({ default: { rules } }: Users, password: string): boolean {
  return password !== "" && rules.isEnabled && !rules.hasPassword(password);
}

function contextOf({ isInScript, transaction }: ClientConnection): DenialContext {
  if (isInScript) return "lua";
  return transaction === undefined ? "toplevel" : "multi";
}

/** The client that made the change still receives its reply. */
function disconnect(client: ClientConnection, reason: string): void {
  if (client.isRunning) client.finish();
  else client.close(reason);
}
