// Reads the facts of one node. No request changes anything.
import { isErrorReply, isRefused } from "../../client/errors.ts";
import { connectTo } from "../../client/address.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { isSecretDirective } from "../../config/config.ts";
import { findDirective } from "../../config/directives.ts";
import { daysUntil } from "../../io/tls/expiry.ts";
import type { TlsSession } from "../../io/transport/connection-handler.ts";
import { infoFields } from "../../resp/info-fields.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import type { NodeLine } from "../node-view.ts";
import type { Fields, OptionalRequest, Readings } from "./facts.ts";

/** The timeout of a connection attempt and of each request. A node that takes longer is unreachable. */
export const TIMEOUT_MS = 5000;

/** slotmesh returns these directives only if CONFIG GET names them. */
const HIDDEN_DIRECTIVES = [
  "memory-ceiling",
  "maxmemory-exempt-databases",
  "cluster-host-state",
  "cluster-manual-failover-timeout",
  "set-max-listpack-entries",
];
/** ACL rules that give no access to data. */
const HEALTH_CHECK_RULES = new Set(["+ping", "+auth", "+hello"]);

export class NodeReader {
  /** The readings share this list, so they also include the requests that are rejected after `read`. */
  readonly #rejected: OptionalRequest[] = [];
  /** The reply to ACL LIST. It contains password hashes, so it is not part of the readings. */
  userList: string | undefined;

  /** @param denied the requests that the node has denied. They are not sent again, because ACL LOG records each. */
  constructor(
    private readonly link: CommandLink,
    private readonly denied: Set<OptionalRequest>,
  ) {}

  /**
   * Rejects if the connection fails, or if the node cannot serve requests, as while it loads its data.
   * @param line the node's line in the cluster. Undefined for a standalone server.
   */
  async read(line?: NodeLine): Promise<Readings> {
    const [session, info, clusterInfo, config, users] = await Promise.all([
      this.#tlsSession(),
      this.info(),
      line !== undefined ? this.ask("CLUSTER INFO").then(fieldsIn) : undefined,
      this.ask("CONFIG GET", "*", ...HIDDEN_DIRECTIVES),
      this.ask("ACL LIST"),
    ]);
    const userLines = Array.isArray(users) ? users.map(String) : undefined;
    this.userList = userLines?.join("\n");
    const { host, tlsServerName } = this.link.target;
    const names =
      line === undefined || tlsServerName ? undefined : [line.ip || host, line.hostname ?? []].flat();
    return {
      info,
      clusterInfo,
      settings: config === undefined ? undefined : settingsIn(config),
      openUsers: userLines && openUsersIn(userLines),
      certificateDays: certificateDaysOf(info, session),
      certifiedNames: session?.isPeerValidFor && names?.filter(session.isPeerValidFor),
      rejected: this.#rejected,
    };
  }

  async info(...section: readonly string[]): Promise<Fields | undefined> {
    return fieldsIn(await this.ask("INFO", ...section));
  }

  /** Returns undefined if the node denies the request or does not know it. */
  async ask(request: OptionalRequest, ...args: readonly string[]): Promise<ReplyValue | undefined> {
    try {
      if (!this.denied.has(request)) return await this.link.ask(...request.split(" "), ...args);
    } catch (error) {
      if (!isRefused(error)) throw error;
      if (isErrorReply(error, "NOPERM")) this.denied.add(request);
    }
    this.#rejected.push(request);
    return undefined;
  }

  async #tlsSession(): Promise<TlsSession | undefined> {
    if (this.link.target.tls === undefined) return undefined;
    const connection = await connectTo(this.link.target, TIMEOUT_MS).catch(() => undefined);
    connection?.close();
    return connection?.tls;
  }
}

/** Only slotmesh reports its certificates in INFO. A TLS handshake shows another server's own certificate. */
function certificateDaysOf(info: Fields | undefined, session: TlsSession | undefined): Map<string, number> {
  const days = new Map<string, number>();
  if (session?.peerExpiresAtMs !== undefined) days.set("server", daysUntil(session.peerExpiresAtMs));
  for (const role of ["server", "client", "ca"]) {
    const value = info?.get(`tls_${role}_cert_expires_in_days`);
    if (value !== undefined) days.set(role, Number(value));
  }
  return days;
}

const fieldsIn = (reply: ReplyValue | undefined): Fields | undefined =>
  reply === undefined ? undefined : infoFields(String(reply));

/** Drops the directives that slotmesh does not know, because any of them may be a secret. */
export function settingsIn(reply: ReplyValue): Fields {
  const settings = new Map<string, string>();
  for (const [name, value] of fieldsOf(reply)) {
    if (findDirective(name) !== name) continue;
    const text = String(value ?? "");
    settings.set(name, isSecretDirective(name) && text !== "" ? "(secret)" : text);
  }
  return settings;
}

/** @param lines the reply to ACL LIST */
export function openUsersIn(lines: readonly string[]): string[] {
  return lines.flatMap((line) => {
    const [, name = "", ...rules] = line.split(" ").map((word) => word.replaceAll(/^\(|\)$/g, ""));
    const hasAccess = rules.some((rule) => rule.startsWith("+") && !HEALTH_CHECK_RULES.has(rule));
    return hasAccess && rules.includes("on") && rules.includes("nopass") ? [name] : [];
  });
}
