import type { VNode } from "preact";
import { Problems } from "../components/problems.tsx";
import { DoctorSummary } from "../doctor/summary.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { SlotMap } from "../map/slot-map.tsx";
import { LatestEntry } from "../timeline/latest-entry.tsx";
import { Charts } from "./charts.tsx";
import { Sentinels } from "./sentinels.tsx";
import { Shards } from "./shards.tsx";
import { Totals } from "./totals.tsx";

export function Overview(): VNode {
  const { kind, nodes } = useDashboard().snapshot;
  return (
    <>
      {nodes.map(({ id, waitNotice }) => (
        <Problems key={id} error={waitNotice} />
      ))}
      <Totals />
      {kind === "cluster" && <SlotMap />}
      {kind === "cluster" && <DoctorSummary />}
      <LatestEntry />
      <Charts />
      <Shards />
      {kind === "sentinel" && <Sentinels />}
    </>
  );
}
