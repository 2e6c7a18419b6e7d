// CONFIG SET. Most directives are set at once. Ports and addresses are set when they have been opened, and until then the
// client waits: a runtime opens ports in its own time.
import type { Administration, ConfigPairs, ConfigSetError } from "../../commands/administration.ts";
import type { Client } from "../../commands/context.ts";
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import { isLocal } from "../../io/serving/addresses.ts";
import { connectionOf } from "../connections/client.ts";
import type { Node } from "../node.ts";

type Answer = Parameters<Administration["configure"]>[2];

/** What is said when nobody could connect there. */
const LISTEN_ERRORS: Readonly<Record<string, string>> = {
  port: "Unable to listen on this port. Check server logs.",
  "metrics-port": "Unable to listen on this port. Check server logs.",
  bind: "Failed to bind to specified addresses.",
};

/** Where a node listens. */
interface ListenAddresses {
  readonly hosts: readonly string[];
  readonly port: number;
  readonly metricsPort: number;
}

/** Sets all pairs or none, and has `answer` write the reply, now or later. */
export function configure(node: Node, client: Client, pairs: ConfigPairs, answer: Answer): void {
  const { config, log, blockedClients } = node;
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
  if (JSON.stringify(next) === JSON.stringify(before)) return answer(node.reply, set());
  const argument = pairs.map(([name]) => name.toLowerCase()).find((name) => name in LISTEN_ERRORS)!;
  if (client.cannotBlock)
    return answer(node.reply, { argument, reason: "this directive cannot be changed inside MULTI" });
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
    // Another of the directives cannot be set: the ports move back.
    const onReverted = contained(() => respond(refused));
    rebind(node, next, before).then(onReverted, failed(refused));
  });
  rebind(node, before, next).then(onRebound, failed({ argument, reason: LISTEN_ERRORS[argument] }));
}

/** Listens in other places, or goes on where it did and rejects. */
async function rebind({ metrics, ports }: Node, from: ListenAddresses, to: ListenAddresses): Promise<void> {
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
