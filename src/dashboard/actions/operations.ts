// Maps the page's requests to the operations in admin/, which the CLI runs too.
import { failover, sentinelFailover } from "../../admin/failover.ts";
import { exclusively } from "../../admin/host/operation-lock.ts";
import { LiveCluster } from "../../admin/live-cluster.ts";
import { drain } from "../../admin/membership/drain.ts";
import type { OperatorUi } from "../../admin/operator-ui.ts";
import type { Options } from "../../admin/reshard/operation.ts";
import { rebalance } from "../../admin/reshard/rebalance.ts";
import { enableLoadStats, SLOT_STATS_DIRECTIVE } from "../../admin/slot-stats.ts";
import { count } from "../../base/numbers.ts";
import { CommandLink } from "../../client/command-link.ts";
import { HttpError } from "../../http/http-error.ts";
import { queryNodes } from "../keys/node-queries.ts";
import type { Snapshot } from "../polling/model.ts";
import type { ConnectableNode } from "../polling/monitor.ts";
import { isHealthy } from "../polling/snapshot.ts";
import type { ActionRequest } from "../protocol.ts";
import type { Operation } from "./action.ts";

const TIMEOUT_MS = 5000;
const DEFAULTS: Options = { node: "", by: "slots", weights: new Map(), replicaOf: undefined };

type Nodes = readonly ConnectableNode[];

/** Throws an HttpError if the request does not apply to these nodes. */
export function operationFor(request: ActionRequest, kind: Snapshot["kind"], nodes: Nodes): Operation {
  if (kind === "standalone" && nodes.every(({ slots }) => slots.length === 0))
    throw new HttpError(400, "this action needs a cluster or a Sentinel set");
  if (kind === "sentinel") return sentinelOperation(request, nodes);
  const { target } = entryNode(nodes);
  const onCluster = (title: string, operate: typeof drain, options: Partial<Options>): Operation => ({
    title,
    async run(ui, own) {
      const cluster = await LiveCluster.connect(target);
      own(cluster);
      const run = (): Promise<void> => operate(cluster, { ...DEFAULTS, ...options }, ui);
      await (operate === failover ? run() : exclusively(cluster, ui, run));
    },
  });
  switch (request.kind) {
    case "rebalance":
      return onCluster(`Rebalance by ${request.by}`, rebalance, {
        by: request.by,
        allowEviction: request.allowEviction,
      });
    case "failover":
      return onCluster(`Fail over to ${nodeWithId(nodes, request.nodeId).name}`, failover, {
        node: request.nodeId,
      });
    case "drain":
      return onCluster(`Drain ${nodeWithId(nodes, request.nodeId).name}`, drain, {
        node: request.nodeId,
        allowEviction: request.allowEviction,
      });
    case "enable-slot-stats":
      return {
        title: "Enable slot statistics",
        run: (ui) =>
          enableSlotStats(
            nodes.filter(({ health }) => health !== "failed"),
            ui,
          ),
      };
    default:
      return request satisfies never;
  }
}

function sentinelOperation(request: ActionRequest, nodes: Nodes): Operation {
  if (request.kind !== "failover") throw new HttpError(400, "a Sentinel set has no slots");
  const { name, role, masterName = "" } = nodeWithId(nodes, request.nodeId);
  if (role !== "master") throw new HttpError(400, `${name} is not a master`);
  const { target } = entryNode(nodes.filter((node) => node.role === "sentinel"));
  return {
    title: `Fail over ${masterName}`,
    async run(ui, own) {
      const link = await CommandLink.open(target, TIMEOUT_MS, TIMEOUT_MS);
      own(link);
      await sentinelFailover(link, masterName, ui);
    },
  };
}

async function enableSlotStats(nodes: Nodes, ui: OperatorUi): Promise<void> {
  const plan =
    `CONFIG SET ${SLOT_STATS_DIRECTIVE} makes each node measure the load of its slots.\n` +
    "This costs some throughput, until you set it back or restart the node.";
  if (!(await ui.confirm(plan, `Enable slot statistics on ${count(nodes.length, "node")}?`))) return;
  ui.interruptMessage = undefined;
  const { items, failures } = await queryNodes(nodes, async (link) => [await enableLoadStats(link)]);
  ui.printLine(`Enabled on ${count(items.length, "node")}.`);
  if (failures.length > 0)
    throw new Error(failures.map(({ node, reason }) => `${node}: ${reason}`).join("\n"));
}

export function nodeWithId(nodes: Nodes, id: string): ConnectableNode {
  const node = nodes.find((each) => each.id === id);
  if (node === undefined) throw new HttpError(404, `there is no node ${id}`);
  return node;
}

function entryNode(nodes: Nodes): ConnectableNode {
  const node = nodes.find(isHealthy) ?? nodes[0]; // a slow node may still answer
  if (node === undefined) throw new HttpError(503, "no node has answered yet");
  return node;
}
