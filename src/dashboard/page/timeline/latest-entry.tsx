import type { VNode } from "preact";
import { useDashboard } from "../hooks/dashboard.ts";
import { clock } from "../model/format.ts";
import { titleAtMs } from "../model/timeline-text.ts";

/** One line about the timeline entry whose title is the most recent. */
export function LatestEntry(): VNode {
  const entry = useDashboard()
    .timeline.toSorted((a, b) => titleAtMs(a) - titleAtMs(b))
    .at(-1);
  return (
    <section class="card row latest" aria-label="Latest event">
      <h2>Latest event</h2>
      <p class="row grow" aria-live="polite">
        {entry === undefined ? (
          <span class="muted">None yet</span>
        ) : (
          <>
            <time class="muted">{clock(titleAtMs(entry))}</time>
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
