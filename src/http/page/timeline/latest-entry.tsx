import type { VNode } from "preact";
import type { TimelineEntry } from "../../../admin/monitor/model.ts";
import { useDashboard } from "../hooks/dashboard.ts";
import { clock } from "../model/format.ts";

const changedAtMs = ({ steps }: TimelineEntry): number => steps.at(-1)!.atMs;

/** One line about the timeline entry that changed last. */
export function LatestEntry(): VNode {
  const entry = useDashboard()
    .timeline.toSorted((a, b) => changedAtMs(a) - changedAtMs(b))
    .at(-1);
  return (
    <section class="card row latest" aria-label="Latest event">
      <h2>Latest event</h2>
      <p class="row grow" aria-live="polite">
        {entry === undefined ? (
          <span class="muted">None yet</span>
        ) : (
          <>
            <time class="muted">{clock(changedAtMs(entry))}</time>
            <span class={`tag ${entry.kind}`}>{entry.kind}</span>
            <span>{entry.title}</span>
          </>
        )}
      </p>
      <a class="small" href="#timeline">
        All events
      </a>
    </section>
  );
}
