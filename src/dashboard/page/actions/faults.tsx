// Injects faults into the nodes that the user selects.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { NodeState } from "../../polling/model.ts";
import type { FaultRequest } from "../../protocol.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { Scroller } from "../components/scroller.tsx";
import { Status } from "../components/status.tsx";
import { Swatch } from "../components/swatch.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { nodeCondition } from "../model/conditions.ts";
import { shortList } from "../model/format.ts";

const FAULTS = [
  ["kill", "Kill"],
  ["restart", "Restart"],
  ["pause", "Pause"],
  ["resume", "Resume"],
  ["partition", "Partition"],
] as const;

export function Faults(): VNode {
  const { snapshot, permissions } = useDashboard();
  const [ids, setIds] = useState<readonly string[]>([]);
  const { run, result, error, isPending } = useRequest<{ readonly message: string }>();
  if (!permissions.canInjectFaults) return <Unavailable />;

  const faults = FAULTS.filter(([kind]) => !permissions.excludedFaults?.includes(kind));
  const selected = snapshot.nodes.filter(({ id }) => ids.includes(id));
  const nodeIds = selected.map(({ id }) => id);
  const inject = (request: FaultRequest): Promise<void> => run((call) => call("fault", request));
  const toggle = (id: string): void =>
    setIds(ids.includes(id) ? ids.filter((each) => each !== id) : [...ids, id]);
  return (
    <Card
      title="Faults"
      tools={
        <Button isDisabled={isPending} onClick={() => inject({ kind: "heal" })}>
          Heal all
        </Button>
      }
    >
      <p class="small muted">
        Faults apply at once.
        {faults.some(([kind]) => kind === "partition") &&
          " A partition separates the selected nodes from all others."}
      </p>
      <Scroller label="Nodes">
        {snapshot.nodes.map((node) => (
          <NodeChoice
            key={node.id}
            node={node}
            isSelected={ids.includes(node.id)}
            onToggle={() => toggle(node.id)}
          />
        ))}
      </Scroller>
      <div class="row small">
        <p class="grow muted">
          Selected:{" "}
          {shortList(
            selected.map(({ name }) => name),
            4,
          ) || "none"}
        </p>
        <Button kind="link" isDisabled={selected.length === 0} onClick={() => setIds([])}>
          Clear
        </Button>
      </div>
      <div class="row fault-buttons">
        {faults.map(([kind, label]) => (
          <Button isDisabled={isPending || selected.length === 0} onClick={() => inject({ kind, nodeIds })}>
            {label}
          </Button>
        ))}
      </div>
      <p class="small" role="status">
        {isPending ? "Applying…" : result?.message}
      </p>
      <Problems error={error} />
    </Card>
  );
}

interface ChoiceProps {
  readonly node: NodeState;
  readonly isSelected: boolean;
  readonly onToggle: () => void;
}

function NodeChoice({ node, isSelected, onToggle }: ChoiceProps): VNode {
  return (
    <label class="row node-choice">
      <input type="checkbox" tabIndex={-1} checked={isSelected} onChange={onToggle} />
      <b>{node.name}</b>
      <span class="muted">{node.role}</span>
      {node.slots.length > 0 && <Swatch nodeId={node.id} />}
      <Status {...nodeCondition(node)} />
    </label>
  );
}

function Unavailable(): VNode {
  return (
    <Card title="Faults">
      <p class="muted">
        To kill, pause and partition nodes here, launch them with <code>slotmesh cluster --dashboard</code>.
      </p>
    </Card>
  );
}
