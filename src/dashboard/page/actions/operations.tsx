// The forms that plan a failover, a rebalance or a drain.
import type { VNode } from "preact";
import { useId, useState } from "preact/hooks";
import { MEASURES } from "../../../admin/reshard/operation.ts";
import { count } from "../../../base/numbers.ts";
import type { Snapshot } from "../../polling/model.ts";
import type { ActionRequest } from "../../protocol.ts";
import { Card } from "../components/card.tsx";
import { PlanButton } from "../components/plan-button.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { slotCount } from "../model/slots.ts";

interface Choice {
  readonly text: string;
  readonly request: ActionRequest;
}

interface Operation {
  readonly name: string;
  readonly label: string;
  readonly choices: readonly Choice[];
}

function operationsOf({ kind, nodes }: Snapshot): Operation[] {
  const masters = nodes.filter(({ role }) => role === "master");
  if (kind === "sentinel") {
    const choices = masters.map(({ id, name, masterName }): Choice => ({
      text: `${masterName} (${name})`,
      request: { kind: "failover", nodeId: id },
    }));
    return [{ name: "failover", label: "Replace a master with a replica", choices }];
  }
  const failovers = masters.flatMap((master) =>
    nodes
      .filter(({ masterId }) => masterId === master.id)
      .map(({ id, name }): Choice => ({
        text: `${name}, replica of ${master.name}`,
        request: { kind: "failover", nodeId: id },
      })),
  );
  const rebalances = MEASURES.map((by): Choice => ({ text: `by ${by}`, request: { kind: "rebalance", by } }));
  const drains = nodes.map(({ id, name, role, slots }): Choice => ({
    text: `${name}, ${role === "master" ? count(slotCount(slots), "slot") : role}`,
    request: { kind: "drain", nodeId: id },
  }));
  return [
    { name: "failover", label: "Promote a replica", choices: failovers },
    { name: "rebalance", label: "Balance the masters", choices: rebalances },
    { name: "drain", label: "Move a node's slots away and remove it", choices: drains },
  ];
}

export function Operations(): VNode {
  const { snapshot } = useDashboard();
  const [allowEviction, setAllowEviction] = useState(false);
  return (
    <Card title="Operations">
      <p class="small muted">Nothing changes until you confirm the plan.</p>
      {operationsOf(snapshot).map((operation) => (
        <OperationForm key={operation.name} {...operation} allowEviction={allowEviction} />
      ))}
      {snapshot.kind !== "sentinel" && (
        <label class="row small">
          <input type="checkbox" checked={allowEviction} onChange={() => setAllowEviction(!allowEviction)} />
          Allow eviction if the moved keys do not fit
        </label>
      )}
    </Card>
  );
}

/** Identifies a choice while its text and position change. */
const valueOf = ({ request }: Choice): string => JSON.stringify(request);

function OperationForm({
  name,
  label,
  choices,
  allowEviction,
}: Operation & { readonly allowEviction: boolean }): VNode {
  const id = useId();
  const [value, setValue] = useState("");
  const chosen = choices.find((choice) => valueOf(choice) === value) ?? choices[0];
  const request = chosen && { ...chosen.request, allowEviction };
  return (
    <div class="operation">
      <label for={id}>{label}</label>
      <select
        id={id}
        value={chosen === undefined ? "" : valueOf(chosen)}
        onChange={(event) => setValue(event.currentTarget.value)}
      >
        {chosen === undefined && <option value="">none available</option>}
        {choices.map((choice) => (
          <option key={valueOf(choice)} value={valueOf(choice)}>
            {choice.text}
          </option>
        ))}
      </select>
      <PlanButton request={request}>Plan {name}</PlanButton>
    </div>
  );
}
