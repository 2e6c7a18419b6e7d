// Builds the connections layer: listeners, certificates, clients and their output.
import type { Users } from "../../acl/users.ts";
import { configuredUsers } from "../../config/users.ts";
import type { BaseLayer } from "../base/layer.ts";
import { Clients } from "./clients.ts";
import { limitClients } from "./limit.ts";
import { Logs } from "./logs.ts";
import { Ports } from "./ports.ts";
import { ReplyBarrier } from "./reply-barrier.ts";
import { ReplyOutput } from "./reply-output.ts";
import { applySourceAddress } from "./source-address.ts";
import { NodeTls } from "./tls.ts";
import { WriteGenerations } from "./write-generations.ts";

export interface ConnectionsLayer {
  readonly users: Users;
  readonly generations: WriteGenerations;
  readonly replyBarrier: ReplyBarrier;
  readonly clients: Clients;
  readonly output: ReplyOutput;
  readonly logs: Logs;
  readonly ports: Ports;
  readonly tls: NodeTls;
  readonly tlsPorts: Ports;
}

/** Throws a StartError if TLS cannot be configured, and a FatalConfigError for an invalid user. */
export function createConnections({ base }: { readonly base: BaseLayer }): ConnectionsLayer {
  const { backlog, commands, config, directory, domain, links, log } = base;
  const { memory, replies, reply, requests, stats } = base;

  limitClients(config, log);
  applySourceAddress(config, domain, log);
  const users = configuredUsers(config, commands, undefined, (text) => log.warn(text));
  const generations = new WriteGenerations(memory);
  const replyBarrier = new ReplyBarrier(generations);
  const clients = new Clients({ config, log, replyBarrier, requests, stats, users });
  const output = new ReplyOutput(memory, replies, reply);
  const logs = new Logs(backlog);

  const ports = new Ports({ config, directory, domain, log });
  const tls = new NodeTls(config, log);
  const tlsOptions = tls.listenOptions({
    clientAuth: () => config.value("tls-auth-clients"),
    pending: clients.handshakes,
    admit: () => clients.admitHandshake(),
  });
  const tlsPorts = new Ports({ config, directory, domain, log }, tlsOptions);

  links.declare(clients, "frame", "dispatcher", "bus");
  links.declare(generations, "frame");
  links.declare(replyBarrier.aof, "isFailing");
  links.declare(logs, "aof");
  return { users, generations, replyBarrier, clients, output, logs, ports, tls, tlsPorts };
}
