// The headline figures of the overview.
import type { VNode } from "preact";
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { count, grouped } from "../../../base/numbers.ts";
import type { NodeState } from "../../polling/model.ts";
import { Status } from "../components/status.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { hasProblem, isServing } from "../model/conditions.ts";
import { bytes, type Format, orDash, shortList } from "../model/format.ts";
import { slotCount } from "../model/slots.ts";
import { type Total, totalOf } from "../model/totals.ts";

interface Figure {
  readonly value: string;
  /** Replaces the note. */
  readonly warning: string | false;
}

export function Totals(): VNode {
  const { kind, nodes } = useDashboard().snapshot;
  const withRole = (role: NodeState["role"]): NodeState[] => nodes.filter((node) => node.role === role);
  const [masters, replicas] = [withRole("master"), withRole("replica")];
  const servers = [...masters, ...replicas];
  // A failed master that has been replaced does not make the totals partial.
  const active = masters.filter(
    (node) => kind === "sentinel" || node.hasAllKeys || node.slots.length > 0 || isServing(node),
  );
  const isSingle = kind === "standalone" && servers.length === 1;
  const onMasters = kind === "standalone" && active.length === 1 ? "on the master" : "on masters";
  return (
    <dl class="card totals">
      <Tile
        label="Healthy nodes"
        note={
          isSingle
            ? "a single server"
            : `${count(masters.length, "master")}, ${count(replicas.length, "replica")}`
        }
        {...healthy(servers)}
      />
      {kind === "cluster" && <Tile label="Slots served" note="all slots" {...served(masters)} />}
      {kind === "sentinel" && (
        <Tile label="Healthy sentinels" note="all sentinels" {...healthy(withRole("sentinel"))} />
      )}
      <Tile
        label="Keys"
        note={kind === "standalone" ? "in all databases" : onMasters}
        {...summed(totalOf(active, "keys"), grouped)}
      />
      <Tile
        label="Operations per second"
        note={isSingle ? "from clients" : onMasters}
        {...summed(totalOf(active, "opsPerSecond"), grouped)}
      />
      <Tile
        label="Memory"
        note={isSingle ? "used" : "on masters and replicas"}
        {...summed(totalOf(servers, "memoryBytes"), bytes)}
      />
    </dl>
  );
}

function healthy(nodes: readonly NodeState[]): Figure {
  const names = nodes.filter(hasProblem).map(({ name }) => name);
  return {
    value: `${nodes.length - names.length} of ${nodes.length}`,
    warning: names.length > 0 && `check ${shortList(names, 2)}`,
  };
}

function served(masters: readonly NodeState[]): Figure {
  const slots = slotCount(masters.filter(isServing).flatMap((master) => master.slots));
  return {
    value: grouped(slots),
    warning: slots < SLOT_COUNT && `${grouped(SLOT_COUNT - slots)} not served`,
  };
}

function summed({ value, missing }: Total, format: Format): Figure {
  return {
    value: orDash(value, format),
    warning: value !== undefined && missing > 0 && `partial: ${count(missing, "node")} missing`,
  };
}

function Tile({
  label,
  value,
  note,
  warning,
}: Figure & { readonly label: string; readonly note: string }): VNode {
  return (
    <div>
      <dt>{label}</dt>
      <dd class="figure">{value}</dd>
      <dd class="small muted">{warning === false ? note : <Status tone="warning" text={warning} />}</dd>
    </div>
  );
}
