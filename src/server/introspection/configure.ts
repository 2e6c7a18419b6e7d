// CONFIG SET and CONFIG REWRITE. Most directives take effect at once. A port or bind address is set only
// after the new listener is open. That is asynchronous, so the client blocks meanwhile.
import type { Users } from "../../acl/users.ts";
import type { Administration, ConfigPairs, ConfigSetError } from "../../commands/administration.ts";
import type { Client } from "../../commands/client.ts";
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import { connectionOf } from "../connections/client.ts";
import type { BindSettings, Ports } from "../connections/ports.ts";
import { saveConfiguration } from "../../config/save.ts";
import { DiskError } from "../../io/disk.ts";
import type { MetricsPort } from "./metrics/port.ts";
import type { Parts } from "./parts.ts";

interface ConfigParts extends Parts<"config" | "log" | "reply" | "ports" | "blockedClients"> {
  readonly metrics: MetricsPort;
  readonly tlsPorts: Ports;
  readonly users: Users;
}

type Answer = Parameters<Administration["configure"]>[2];

const PORT_NAMES = ["metrics-port", "port", "tls-port"] as const;
type PortName = (typeof PORT_NAMES)[number];

const PORT_ERROR = "Unable to listen on this port. Check server logs.";
const BIND_ERROR = "Failed to bind to specified addresses.";

/** A listener whose address changes. */
interface Move {
  readonly name: PortName;
  readonly from: BindSettings;
  readonly to: BindSettings;
}

export function configAdmin(
  parts: ConfigParts,
): Pick<Administration, "config" | "configure" | "rewriteConfig"> {
  return {
    config: parts.config,
    configure: (...args) => configure(parts, ...args),
    rewriteConfig: (includesDefaults = false) => rewrite(parts, includesDefaults),
  };
}

function rewrite({ config, log, users }: ConfigParts, includesDefaults: boolean): string | undefined {
  if (config.file === undefined) return "The server is running without a config file";
  try {
    saveConfiguration(config, users, { includesDefaults });
    return undefined;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    log.warn(`CONFIG REWRITE failed: ${error.reason}`);
    return `Rewriting config file: ${error.reason}`;
  }
}

/** Sets all pairs or none. `answer` writes the reply, now or later. */
function configure(parts: ConfigParts, client: Client, pairs: ConfigPairs, answer: Answer): void {
  const { config, log, blockedClients } = parts;
  const isLocalClient = isLocal(connectionOf(client).connection);
  const moves = movesOf(parts, pairs, isLocalClient);
  const set = (): ConfigSetError | undefined => {
    const refused = config.set(pairs, isLocalClient);
    if (refused === undefined)
      for (const warning of config.ignoredDirectiveWarnings(pairs.map(([name]) => name))) log.warn(warning);
    return refused;
  };
  if (moves.length === 0) return answer(parts.reply, set());
  const argument = pairs
    .map(([name]) => name.toLowerCase())
    .find((name) => name === "bind" || moves.some((move) => move.name === name))!;
  if (client.cannotBlock)
    return answer(parts.reply, { argument, reason: "this directive cannot be changed inside MULTI" });
  const connection = connectionOf(client);
  blockedClients.block(connection, 0, {});
  const respond = (refused?: ConfigSetError): void =>
    void blockedClients.unblockWithReply(connection, (reply) => answer(reply, refused));
  const failed = (refused: ConfigSetError): ((error: unknown) => void) =>
    contained((error: unknown) => {
      log.warn(reasonOf(error));
      respond(refused);
    });
  const onRebound = contained(() => {
    const refused = set();
    if (refused === undefined) return respond();
    // Another directive is invalid, so restore the listeners.
    const onReverted = contained(() => respond(refused));
    rebind(parts, reversed(moves)).then(onReverted, failed(refused));
  });
  rebind(parts, moves).then(
    onRebound,
    failed({ argument, reason: argument === "bind" ? BIND_ERROR : PORT_ERROR }),
  );
}

/** Listeners that close come first, so that another listener can take over their port. */
function movesOf({ config }: ConfigParts, pairs: ConfigPairs, isLocalClient: boolean): readonly Move[] {
  const hosts = config.valueAfter("bind", pairs, isLocalClient);
  return PORT_NAMES.map((name) => ({
    name,
    from: { hosts: config.value("bind"), port: config.number(name) },
    to: { hosts, port: config.valueAfter(name, pairs, isLocalClient) },
  }))
    .filter(({ from, to }) => JSON.stringify(from) !== JSON.stringify(to))
    .toSorted((a, b) => Math.sign(a.to.port) - Math.sign(b.to.port));
}

const reversed = (moves: readonly Move[]): readonly Move[] =>
  moves.map(({ name, from, to }) => ({ name, from: to, to: from })).toReversed();

/** Moves the listeners. On failure, restores the old ones and rejects. */
async function rebind({ metrics, ports, tlsPorts }: ConfigParts, moves: readonly Move[]): Promise<void> {
  const apply = ({ name, to: { hosts, port } }: Move): Promise<void> =>
    name === "metrics-port"
      ? metrics.move(hosts, port)
      : (name === "port" ? ports : tlsPorts).rebind(hosts, port);
  for (const [index, move] of moves.entries()) {
    try {
      await apply(move);
    } catch (error) {
      for (const undo of reversed(moves.slice(0, index))) await apply(undo);
      throw error;
    }
  }
}
