// The nodes of each failure domain. The report supplies the domains, and the snapshot the roles and the health.
import type { VNode } from "preact";
import type { Domain } from "../../../admin/doctor/model.ts";
import { count } from "../../../base/numbers.ts";
import type { NodeState } from "../../polling/model.ts";
import { Status } from "../components/status.tsx";
import { Swatch } from "../components/swatch.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { hasProblem, nodeCondition } from "../model/conditions.ts";
import { slotOwners } from "../model/shards.ts";

export function Domains({ domains }: { readonly domains: readonly Domain[] }): VNode {
  const { nodes } = useDashboard().snapshot;
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const masterCount = slotOwners(nodes).length;
  return (
    <section class="stack" aria-label="Failure domains">
      <header class="row">
        <h2>Failure domains</h2>
        <p class="small muted">The nodes of a shard have the same colour.</p>
      </header>
      <div class="shards">
        {domains.map(({ name, nodes: listed }) => {
          const members = listed.flatMap(({ id }) => byId.get(id) ?? []);
          return (
            <article class="card shard domain" data-problem={members.some(hasProblem)}>
              <header class="row">
                <h3 class="grow">{name}</h3>
                <p class="muted">
                  {slotOwners(members).length} of {count(masterCount, "master")}
                </p>
              </header>
              <table aria-label={`Nodes in ${name}`}>
                <tbody>
                  {members.map((node) => (
                    <NodeRow key={node.id} node={node} master={byId.get(node.masterId ?? node.id)} />
                  ))}
                </tbody>
              </table>
            </article>
          );
        })}
      </div>
    </section>
  );
}

/** @param master the master of the node's shard, which may be the node itself */
function NodeRow({
  node,
  master,
}: {
  readonly node: NodeState;
  readonly master: NodeState | undefined;
}): VNode {
  const hasSlots = master !== undefined && master.slots.length > 0;
  const role = node === master && !hasSlots ? "spare" : node.role;
  return (
    <tr>
      <th scope="row" title={master && `Shard of ${master.name}`}>
        <span class="row">
          {hasSlots ? <Swatch nodeId={node.id} /> : <span class="swatch" />}
          <b>{node.name}</b> <span class="muted">{role}</span>
        </span>
      </th>
      <td class="number">
        <Status {...nodeCondition(node)} />
      </td>
    </tr>
  );
}
