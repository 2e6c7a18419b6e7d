// Prepares the nodes of a host: their files, their command lines and the supervisor's credentials.
import { initialReplicas } from "../../admin/host/formation.ts";
import type { HostRecord } from "../../admin/host/host.ts";
import { STATE_DIRECTIVE } from "../../admin/host/shared-state.ts";
import { nodeDirectory } from "../../local-cluster/node-directories.ts";
import { configOf, requireUnrestricted } from "../cluster/access.ts";
import type { Member } from "../cluster/formation.ts";
import { Launcher } from "../cluster/launcher.ts";
import { metricsPortsOf } from "../cluster/ports.ts";
import { requireAuthentication } from "./exposure.ts";
import type { HostPlan } from "./host-plan.ts";
import { writeNodeFiles } from "./node-files.ts";
import type { OwnAddress } from "./own-address.ts";

/** The parts of a node's command line that change while the host runs. */
export interface Changing {
  readonly record: HostRecord;
  readonly stateText: string;
}

/** Throws a StartError if the configuration is unsafe or locks the supervisor out, or a DiskError. */
export function prepareMembers(
  plan: HostPlan,
  address: OwnAddress,
  changing: () => Changing,
): { launcher: Launcher; members: Member[] } {
  const { config, ports, tls, engine } = plan;
  const launcher = new Launcher(
    {
      ports,
      host: address.ip,
      replicas: initialReplicas(plan),
      directives: [`--bind ${address.bind.join(" ")}`, `--engine ${engine}`],
      tls,
      hasMasterAuth: config.text("masterauth") !== "",
    },
    undefined,
  );
  const members = writeNodeFiles(plan).map((file, i) =>
    launcher.server(ports[i]!, nodeDirectory(plan.dir, i), file, () => {
      const { record, stateText } = changing();
      const listedName = plan.peers.find(({ host }) => host === record.hostname)?.host;
      return {
        // A node connects from any address of the machine, so the others cannot infer the right one.
        "cluster-announce-ip": address.ip,
        "replica-announce-ip": config.text("replica-announce-ip") || address.ip,
        "cluster-announce-hostname":
          config.text("cluster-announce-hostname") || (address.hostname ?? listedName ?? ""),
        "metrics-port": String(metricsPortsOf(config, ports)[i]?.port ?? 0),
        [STATE_DIRECTIVE]: stateText,
      };
    }),
  );
  if (!address.isLoopbackOnly && !plan.isInsecure) members.map(configOf).forEach(requireAuthentication);
  if (plan.proxyPort !== undefined) requireUnrestricted(members[0]!);
  return { launcher, members };
}
