// The card with the map of all slots.
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Card } from "../components/card.tsx";
import { PlanButton } from "../components/plan-button.tsx";
import { Problems } from "../components/problems.tsx";
import { type MapMode, useDashboard } from "../hooks/dashboard.ts";
import { type Heat, heatOf } from "../model/heat.ts";
import { describeMigrations, describeSlot } from "../model/map-text.ts";
import { Legend } from "./legend.tsx";
import { SlotTable } from "./slot-table.tsx";
import { useSlotValues } from "./slot-values.ts";
import { Surface } from "./surface.tsx";

const MODES: readonly (readonly [mode: MapMode, label: string])[] = [
  ["owner", "Owner"],
  ["keys", "Keys"],
  ["load", "Load"],
];

export function SlotMap(): VNode {
  const { snapshot, owners, mapMode } = useDashboard();
  const { values, error } = useSlotValues(mapMode);
  const heat = useMemo(() => values && heatOf(values, owners), [values, owners]);
  const [cursor, setCursor] = useState<number | undefined>(undefined);
  const [hasTable, setTable] = useState(false);
  const cursorText = describeSlot(cursor ?? 0, snapshot, owners, heat);
  const readout = cursor === undefined ? describeMigrations(snapshot) : cursorText;
  const tools = (
    <>
      <p class="readout">{readout ?? <span class="muted">Point at a slot, or use the arrow keys</span>}</p>
      <ModeSwitch />
    </>
  );
  return (
    <Card title="Slot map" tools={tools}>
      <Surface heat={heat} cursor={cursor} cursorText={cursorText} onCursor={setCursor} />
      <div class="row small">
        <Legend heat={heat} />
        <button type="button" class="link" aria-expanded={hasTable} onClick={() => setTable(!hasTable)}>
          {hasTable ? "Hide" : "Show"} table
        </button>
      </div>
      <Problems error={error} />
      {heat !== undefined && <MissingValues {...heat} />}
      {hasTable && <SlotTable heat={heat} />}
    </Card>
  );
}

function ModeSwitch(): VNode {
  const { mapMode, setMapMode } = useDashboard();
  return (
    <div class="segments" role="group" aria-label="Colour slots by">
      {MODES.map(([mode, label]) => (
        <button type="button" aria-pressed={mode === mapMode} onClick={() => setMapMode(mode)}>
          {label}
        </button>
      ))}
    </div>
  );
}

function MissingValues({ notice, needsSlotStats }: Heat): VNode | null {
  const { canChange } = useDashboard().permissions;
  if (notice === undefined && !needsSlotStats) return null;
  return (
    <div class="notice row">
      <p class="grow">{notice}</p>
      {needsSlotStats && canChange && (
        <PlanButton request={{ kind: "enable-slot-stats" }}>Enable slot statistics…</PlanButton>
      )}
      {needsSlotStats && !canChange && (
        <p>
          With <code>--allow-changes</code>, you can enable slot statistics here.
        </p>
      )}
    </div>
  );
}
