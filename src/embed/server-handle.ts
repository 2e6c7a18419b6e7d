// Creates the handle that `startServer` returns.
import type { EmbeddedServer, TlsAccess } from "./api.ts";
import { addressOf, createRootHandle, nodeMethods } from "./handle.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { Services } from "./services.ts";
import { sharedMethods } from "./shared-methods.ts";
import { ServerTopology } from "./state/server-topology.ts";
import { State } from "./state/state.ts";

export function createServerHandle(node: EmbeddedNode, access: TlsAccess | undefined): EmbeddedServer {
  /** Unlike a cluster, a server can restart after `stop`. */
  let isStopped = false;
  const services = new Services(() => {
    if (isStopped && (node.isChanging || !node.isRunning)) throw new Error("the server was stopped");
  });
  const state = new State(new ServerTopology(node));
  const stop = async (): Promise<void> => {
    isStopped = true;
    state.stop();
    await Promise.all([services.stop(), node.stop()]);
  };
  const properties = { ...addressOf(node), ports: [node.port] satisfies [number], ...access };
  const shared = sharedMethods({ kind: "server", node }, services);
  return createRootHandle(properties, { ...nodeMethods(node), ...shared, ...state.methods, stop });
}
