import type { VNode } from "preact";
import type { TimelineEntry } from "../../polling/model.ts";
import { Card } from "../components/card.tsx";
import { Scroller } from "../components/scroller.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { clock, milliseconds, preciseClock } from "../model/format.ts";
import { describeSteps } from "../model/timeline-text.ts";

export function Timeline(): VNode {
  const { timeline } = useDashboard();
  return (
    <Card
      title="Timeline"
      tools={<p class="small muted">Newest first. Times show when the dashboard observed each step.</p>}
    >
      {timeline.length === 0 ? (
        <p class="empty">
          No events yet. Outages, failovers and slot moves are recorded only while a dashboard page is open.
        </p>
      ) : (
        <ol class="timeline">
          {timeline.toReversed().map((entry) => (
            <li key={entry.id}>
              <Entry {...entry} />
            </li>
          ))}
        </ol>
      )}
    </Card>
  );
}

function Entry(entry: TimelineEntry): VNode {
  const { kind, title, steps } = entry;
  const startAtMs = steps[0]!.atMs;
  return (
    <details>
      <summary class="row">
        <time class="muted" title={new Date(startAtMs).toLocaleString()}>
          {clock(startAtMs)}
        </time>
        <span class={`tag ${kind}`}>{kind}</span>
        <b class="grow">{title}</b>
        <span class="small muted">{describeSteps(entry)}</span>
      </summary>
      <Scroller label="Steps">
        <ol class="steps">
          {steps.map((step) => (
            <li>
              <time class="muted">{preciseClock(step.atMs)}</time>
              <span class="number muted">+{milliseconds(step.atMs - startAtMs)}</span>
              <b>{step.kind}</b>
              <p>{step.text}</p>
            </li>
          ))}
        </ol>
      </Scroller>
    </details>
  );
}
