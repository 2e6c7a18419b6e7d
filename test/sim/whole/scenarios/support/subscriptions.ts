// Steps for the scenarios that subscribe through a proxy.
import type { Simulation } from "../../../io/simulation.ts";
import type { ProxyConnection, ProxyServer } from "../../proxy.ts";
import type { Server } from "../../server.ts";
import { untilPromoted } from "../../steps.ts";

/** The first shard owns this channel's slot, and also supplies the broadcasts. */
export const CHANNEL = "b";
export const SET = "__keyevent@0__:set";
export const NOTIFYING = { "notify-keyspace-events": "E$" };

export async function subscribe(
  proxy: ProxyServer,
  verb = "SUBSCRIBE",
  name = CHANNEL,
): Promise<ProxyConnection> {
  const subscriber = await proxy.connect();
  await subscriber.must(verb, name);
  return subscriber;
}

/** Returns the server's end of its only Pub/Sub connection. */
export async function feedOf(sim: Simulation, server: Server) {
  const [, port] = /addr=\S+:(\d+)/.exec(String(await server.must("CLIENT", "LIST", "TYPE", "pubsub")))!;
  return [...sim.network.sockets].find(({ remotePort }) => remotePort === Number(port))!;
}

export async function failOver(sim: Simulation, shard: readonly Server[]): Promise<void> {
  const replica = shard.find(({ isMaster }) => !isMaster)!;
  await replica.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, replica);
}
