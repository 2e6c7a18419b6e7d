// CONFIG SET. Most directives are set at once. Ports and addresses are set when they have been opened, and until then the
// client waits: a runtime opens ports in its own time.
import type { Administration, ConfigPairs, ConfigSetError } from "../../commands/administration.ts";
import type { Client } from "../../commands/context.ts";
import { contained } from "../../io/fault-domain.ts";
import { reasonOf } from "../../io/reason.ts";
import { isLocal } from "../client/addresses.ts";
import { connectionOf } from "../client/client.ts";
import type { Node } from "./node.ts";

type Answer = Parameters<Administration["configure"]>[2];

/** What is said when nobody could connect there. */
const UNREACHABLE: Readonly<Record<string, string>> = {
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
  const isFromHere = isLocal(connectionOf(client).connection);
  const next: ListenAddresses = {
    hosts: config.valueAfter("bind", pairs, isFromHere),
    port: config.valueAfter("port", pairs, isFromHere),
    metricsPort: config.valueAfter("metrics-port", pairs, isFromHere),
  };
  const set = (): ConfigSetError | undefined => {
    const refused = config.set(pairs, isFromHere);
    if (refused === undefined)
      for (const warning of config.ignoredDirectiveWarnings(pairs.map(([name]) => name))) log.warn(warning);
    return refused;
  };
  if (JSON.stringify(next) === JSON.stringify(before)) return answer(node.reply, set());
  const argument = pairs.map(([name]) => name.toLowerCase()).find((name) => name in UNREACHABLE)!;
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
    const returned = contained(() => respond(refused));
    rebind(node, next, before).then(returned, failed(refused));
  });
  rebind(node, before, next).then(onRebound, failed({ argument, reason: UNREACHABLE[argument] }));
}

/** Listens in other places, or goes on where it did and rejects. */
async function rebind({ metrics, ports }: Node, from: ListenAddresses, to: ListenAddresses): Promise<void> {
  const isElsewhere = from.hosts.join(" ") !== to.hosts.join(" ");
  const moveMetrics = async ({ hosts, metricsPort }: ListenAddresses): Promise<void> => {
    if (isElsewhere || from.metricsPort !== to.metricsPort) await metrics.move(hosts, metricsPort);
  };
  await moveMetrics(to);
  try {
    if (isElsewhere || from.port !== to.port) await ports.rebind(to.hosts, to.port);
  } catch (error) {
    await moveMetrics(from);
    throw error;
  }
}
