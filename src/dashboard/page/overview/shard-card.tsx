// One master and its replicas.
import type { VNode } from "preact";
import { databaseText } from "../../../admin/pinned/location.ts";
import { count } from "../../../base/numbers.ts";
import type { NodeMetrics, NodeState } from "../../polling/model.ts";
import { Status } from "../components/status.tsx";
import { Swatch } from "../components/swatch.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { hasProblem, nodeCondition } from "../model/conditions.ts";
import { bytes, compact, orDash, rangeList } from "../model/format.ts";
import type { ShardView } from "../model/shards.ts";
import { slotCount } from "../model/slots.ts";

const METRICS: readonly (readonly [title: string, text: (metrics: NodeMetrics) => string])[] = [
  ["Lag", ({ lagBytes }) => orDash(lagBytes, bytes)],
  ["Keys", ({ keys }) => compact(keys)],
  ["Memory", ({ memoryBytes }) => bytes(memoryBytes)],
  ["Ops/s", ({ opsPerSecond }) => orDash(opsPerSecond, (rate) => compact(Math.round(rate)))],
];

function standaloneTitle(nodes: readonly NodeState[]): string {
  if (nodes[0]!.role === "replica") return "Replicas of another node";
  return nodes.length === 1 ? "Master without replicas" : `Master and ${count(nodes.length - 1, "replica")}`;
}

export function ShardCard({ nodes }: ShardView): VNode {
  const isStandalone = useDashboard().snapshot.kind === "standalone";
  const { id, name, masterName, slots, reading, databases = [] } = nodes[0]!;
  const keys = reading.kind === "reachable" ? reading.keysByDatabase : undefined;
  return (
    <article class="card shard" data-problem={nodes.some(hasProblem)}>
      <header class="row">
        {slots.length > 0 && <Swatch nodeId={id} />}
        <h3 class="grow">
          {isStandalone ? standaloneTitle(nodes) : (masterName ?? count(slotCount(slots), "slot"))}
        </h3>
        <p class="muted">{isStandalone || rangeList(slots, 2)}</p>
      </header>
      <table aria-label={`Shard of ${name}`}>
        <thead>
          <tr>
            <th scope="col">Node</th>
            <th scope="col">State</th>
            {METRICS.map(([title]) => (
              <th scope="col" class="number">
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {nodes.map((node) => (
            <NodeRow key={node.id} node={node} />
          ))}
        </tbody>
      </table>
      {databases.length > 0 && (
        <p class="muted">Databases: {databases.map((each) => databaseText(each, keys?.[each])).join(", ")}</p>
      )}
    </article>
  );
}

function NodeRow({ node }: { readonly node: NodeState }): VNode {
  const { id, name, host, port, role, health, reading } = node;
  return (
    <tr>
      <th scope="row" title={`${host}:${port}\n${id}`}>
        <b>{name}</b> <span class="muted">{role}</span>
      </th>
      <td>
        <Status {...nodeCondition(node)} />
      </td>
      {reading.kind === "reachable" ? (
        METRICS.map(([, text]) => <td class="number">{text(reading)}</td>)
      ) : (
        <td class="reason" colSpan={METRICS.length}>
          {health !== "ok" && `${reading.kind}: `}
          {reading.reason}
        </td>
      )}
    </tr>
  );
}
