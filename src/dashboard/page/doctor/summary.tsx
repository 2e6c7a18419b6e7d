import type { VNode } from "preact";
import { type Report, SEVERITIES } from "../../../admin/doctor/model.ts";
import { count } from "../../../base/numbers.ts";
import { Status } from "../components/status.tsx";
import { TONES, useReport } from "./report.ts";

const NOUNS = { serious: "serious finding", warning: "warning", note: "note" } as const;

/** The number of findings of each severity. */
export function FindingCounts({ report: { ok, findings } }: { readonly report: Report }): VNode {
  return (
    <>
      {ok && <Status tone="good" text="Nothing serious" />}
      {SEVERITIES.map((severity) => {
        const { length } = findings.filter((finding) => finding.severity === severity);
        return length > 0 && <Status tone={TONES[severity]} text={count(length, NOUNS[severity])} />;
      })}
    </>
  );
}

/** One line about the findings, for the overview. */
export function DoctorSummary(): VNode {
  const { report, error } = useReport();
  return (
    <section class="card row latest" aria-label="Doctor">
      <h2>Doctor</h2>
      <p class="row grow" aria-live="polite">
        {report === undefined ? (
          <span class="muted">{error ?? "Checking…"}</span>
        ) : (
          <FindingCounts report={report} />
        )}
      </p>
      <a class="small" href="#doctor">
        Findings and failure domains
      </a>
    </section>
  );
}
