import type { VNode } from "preact";
import { grouped } from "../../../base/numbers.ts";
import { Swatch } from "../components/swatch.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { percent } from "../model/format.ts";
import { type Heat, ownerLabel, shareOf } from "../model/heat.ts";
import { slotOwners } from "../model/shards.ts";

const MAX_LISTED_OWNERS = 10;

export function Legend({ heat }: { readonly heat: Heat | undefined }): VNode {
  const { mapMode } = useDashboard();
  return (
    <ul class="legend grow" aria-label="Legend">
      {mapMode === "owner" ? <OwnerItems /> : <HeatItems heat={heat} />}
      <li>
        <span class="swatch migrating" />
        migrating
      </li>
      <li>
        <span class="swatch moved" />
        new owner
      </li>
      <li>
        <span class="swatch unserved" />
        not served
      </li>
    </ul>
  );
}

function OwnerItems(): VNode {
  const masters = slotOwners(useDashboard().snapshot.nodes);
  if (masters.length > MAX_LISTED_OWNERS) return <li>{masters.length} owners; colours repeat</li>;
  return (
    <>
      {masters.map(({ id, name }) => (
        <li key={id}>
          <Swatch nodeId={id} />
          {name}
        </li>
      ))}
    </>
  );
}

function HeatItems({ heat }: { readonly heat: Heat | undefined }): VNode {
  return (
    <>
      {heat?.values.some((value) => value !== null) && (
        <li>
          0<span class="swatch ramp" />
          {grouped(heat.max)} ({heat.unit})
        </li>
      )}
      {heat?.peakSlot !== undefined && <PeakItems heat={heat} />}
      <li>
        <span class="swatch no-data" />
        no data
      </li>
    </>
  );
}

function PeakItems({ heat }: { readonly heat: Heat }): VNode {
  const [owner] = slotOwners(useDashboard().snapshot.nodes).toSorted(
    (a, b) => (shareOf(b, heat) ?? 0) - (shareOf(a, heat) ?? 0),
  );
  return (
    <>
      <li>
        <span class="swatch peak" />
        highest: slot {heat.peakSlot} · {percent(heat.max / heat.total)}
      </li>
      {owner !== undefined && <li>highest owner: {ownerLabel(owner, heat)}</li>}
    </>
  );
}
