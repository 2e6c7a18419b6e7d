// Creates the handle that `startServer` returns.
import type { RestServer } from "../http/rest/server.ts";
import type { FaultDomain } from "../io/fault-domain.ts";
import type { EmbeddedServer, TlsAccess } from "./api.ts";
import { addClientOptions } from "./client-options.ts";
import { addressOf, clientOptionsOf, createRootHandle, nodeMethods } from "./handle.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { Services } from "./services.ts";
import { sharedMethods } from "./shared-methods.ts";
import { ServerTopology } from "./state/server-topology.ts";
import { State } from "./state/state.ts";

export function createServerHandle(node: EmbeddedNode, access: TlsAccess | undefined): EmbeddedServer {
  let pendingStops = 0;
  /** Unlike a cluster, a server can restart after `stop`. Each start has a new fault domain. */
  const stopped = new WeakSet<FaultDomain>();
  const services = new Services(() => {
    if (pendingStops > 0 || stopped.has(node.domain)) throw new Error("the server was stopped");
  });
  const aroundReset = async (reset: () => Promise<void>): Promise<void> => {
    await reset();
    if (node.running.cluster?.state.solo === true) (await services.find<RestServer>("rest"))?.leaveCluster();
  };
  const state = new State(new ServerTopology(node, aroundReset));
  const stop = async (): Promise<void> => {
    pendingStops++;
    state.stop();
    const nodeStop = node.stop().finally(() => {
      stopped.add(node.domain);
      pendingStops--;
    });
    await Promise.all([services.stop(), nodeStop]);
  };
  const properties = { ...addressOf(node), ports: [node.port] satisfies [number], ...access };
  const shared = sharedMethods({ kind: "server", node }, services);
  const handle = createRootHandle(properties, { ...nodeMethods(node), ...shared, ...state.methods, stop });
  return addClientOptions(handle, () => clientOptionsOf(node));
}
