// The findings of `slotmesh doctor`, and the nodes of each failure domain.
import type { VNode } from "preact";
import type { Finding } from "../../../admin/doctor/model.ts";
import { Card } from "../components/card.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { shortList } from "../model/format.ts";
import { Domains } from "./domains.tsx";
import { TONES, useReport } from "./report.ts";
import { FindingCounts } from "./summary.tsx";

const MAX_NODES_SHOWN = 8;

export function Doctor(): VNode {
  const { kind } = useDashboard().snapshot;
  const { report, error } = useReport();
  if (report === undefined)
    return error === undefined ? <p class="empty">Checking…</p> : <Problems error={error} />;
  return (
    <>
      <Card title="Findings" tools={<FindingCounts report={report} />}>
        <ul class="findings">
          {report.findings.map((finding) => (
            <FindingItem {...finding} />
          ))}
        </ul>
        <p class="small muted">{report.guarantees.join(" ")}</p>
      </Card>
      {kind === "cluster" && <Domains domains={report.domains} />}
    </>
  );
}

function FindingItem({ id, severity, message, remedy, nodes }: Finding): VNode {
  return (
    <li>
      <Status tone={TONES[severity]} text={severity} />
      <div>
        <p>
          <b>{id}</b> {message}
        </p>
        <p>{remedy}</p>
        <p class="small muted" title={nodes.join("\n")}>
          {shortList(nodes, MAX_NODES_SHOWN)}
        </p>
      </div>
    </li>
  );
}
