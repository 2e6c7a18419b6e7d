// CONFIG SET and CONFIG REWRITE. Most directives take effect at once. A port or bind address is set only
// after the new listener is open. That is asynchronous, so the client blocks meanwhile.
import type { Users } from "../../acl/users.ts";
import type { Administration, ConfigPairs, ConfigSetError } from "../../commands/administration.ts";
import type { Client } from "../../commands/context.ts";
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import { connectionOf } from "../connections/client.ts";
import { rewriteConfiguration } from "../../config/rewrite.ts";
import { DiskError, readBeforeRewrite } from "../../io/disk.ts";
import { rewriteFile } from "../../io/files/rewrite-file.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { MetricsPort } from "./metrics/port.ts";
import type { Parts } from "./parts.ts";

interface ConfigParts extends Parts<"config" | "log" | "reply" | "ports" | "blockedClients"> {
  readonly metrics: MetricsPort;
  readonly users: Users;
}

type Answer = Parameters<Administration["configure"]>[2];

/** The error for each directive whose listener cannot be opened. */
const LISTEN_ERRORS: Readonly<Record<string, string>> = {
  port: "Unable to listen on this port. Check server logs.",
  "metrics-port": "Unable to listen on this port. Check server logs.",
  bind: "Failed to bind to specified addresses.",
};

interface ListenAddresses {
  readonly hosts: readonly string[];
  readonly port: number;
  readonly metricsPort: number;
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
  const { file } = config;
  if (file === undefined) return "The server is running without a config file";
  try {
    const old = readBeforeRewrite(file);
    rewriteFile(file, bytesOf(rewriteConfiguration(old, config, { includesDefaults, users })));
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
  const before: ListenAddresses = {
    hosts: config.value("bind"),
    port: config.number("port"),
    metricsPort: config.number("metrics-port"),
  };
  const isLocalClient = isLocal(connectionOf(client).connection);
  const next: ListenAddresses = {
    hosts: config.valueAfter("bind", pairs, isLocalClient),
    port: config.valueAfter("port", pairs, isLocalClient),
    metricsPort: config.valueAfter("metrics-port", pairs, isLocalClient),
  };
  const set = (): ConfigSetError | undefined => {
    const refused = config.set(pairs, isLocalClient);
    if (refused === undefined)
      for (const warning of config.ignoredDirectiveWarnings(pairs.map(([name]) => name))) log.warn(warning);
    return refused;
  };
  if (JSON.stringify(next) === JSON.stringify(before)) return answer(parts.reply, set());
  const argument = pairs.map(([name]) => name.toLowerCase()).find((name) => name in LISTEN_ERRORS)!;
  if (client.cannotBlock)
    return answer(parts.reply, { argument, reason: "this directive cannot be changed inside MULTI" });
  const connection = connectionOf(client);
  blockedClients.block(connection, 0, {});
  const respond = (refused?: ConfigSetError): void =>
    blockedClients.unblockWithReply(connection, (reply) => answer(reply, refused));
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
    rebind(parts, next, before).then(onReverted, failed(refused));
  });
  rebind(parts, before, next).then(onRebound, failed({ argument, reason: LISTEN_ERRORS[argument] }));
}

/** Moves the listeners. On failure, keeps the old ones and rejects. */
async function rebind(
  { metrics, ports }: ConfigParts,
  from: ListenAddresses,
  to: ListenAddresses,
): Promise<void> {
  const hostsChanged = from.hosts.join(" ") !== to.hosts.join(" ");
  const rebindMetrics = async ({ hosts, metricsPort }: ListenAddresses): Promise<void> => {
    if (hostsChanged || from.metricsPort !== to.metricsPort) await metrics.move(hosts, metricsPort);
  };
  await rebindMetrics(to);
  try {
    if (hostsChanged || from.port !== to.port) await ports.rebind(to.hosts, to.port);
  } catch (error) {
    await rebindMetrics(from);
    throw error;
  }
}
