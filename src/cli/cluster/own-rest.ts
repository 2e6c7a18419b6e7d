// Starts the HTTP API of `slotmesh cluster --rest`. A token without a user has the supervisor's credentials.
import type { RestBackend, ServerAccess } from "../../http/rest/options.ts";
import { accessOf } from "../../http/rest/target-access.ts";
import { masterName } from "../../local-cluster/sentinel-files.ts";
import { RestService } from "../rest/service.ts";
import type { RunningNode } from "../running-node.ts";
import type { ClusterPlan } from "./cluster-plan.ts";

export function startOwnRest(
  { host, ports, sentinelPorts }: ClusterPlan,
  { port: httpPort, tokens }: NonNullable<ClusterPlan["rest"]>,
  nodes: readonly RunningNode[],
): Promise<RestService> {
  const accessAt = (port: number): ServerAccess =>
    accessOf(nodes.find((node) => node.port === port)!.target());
  const isCluster = sentinelPorts.length === 0;
  const backend: RestBackend = {
    ...accessAt(ports[0]!),
    addresses: (isCluster ? ports : sentinelPorts).map((port) => ({ host, port })),
    sentinel: isCluster ? undefined : { ...accessAt(sentinelPorts[0]!), masterName: masterName(0) },
    isCluster,
  };
  return RestService.start(backend, { port: httpPort }, tokens);
}
