import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { Card } from "../components/card.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useWidth } from "../hooks/width.ts";
import { bytes, clock, compact, microseconds, orDash } from "../model/format.ts";
import { columnsOf } from "../model/series.ts";
import { type ChartSpec, plotOptions } from "./plot.ts";

const POWERS_OF_TWO = Array.from({ length: 50 }, (_, i) => 2 ** i);
const WHOLE_STEPS = Array.from({ length: 10 }, (_, i) => [1, 2, 5].map((step) => step * 10 ** i)).flat();

const CHARTS: readonly ChartSpec[] = [
  {
    title: "Throughput (ops/s)",
    format: compact,
    steps: WHOLE_STEPS,
    lines: [
      { label: "masters", metric: "masterOpsPerSecond" },
      { label: "replicas", metric: "replicaOpsPerSecond" },
    ],
  },
  {
    title: "Command latency",
    format: microseconds,
    lines: [
      { label: "mean", metric: "meanLatencyUs" },
      { label: "worst node", metric: "worstLatencyUs" },
    ],
  },
  { title: "Memory", format: bytes, steps: POWERS_OF_TWO, lines: [{ label: "used", metric: "memoryBytes" }] },
  {
    title: "Clients",
    format: compact,
    steps: WHOLE_STEPS,
    lines: [{ label: "connected", metric: "clients" }],
  },
];

export function Charts(): VNode {
  return (
    <div class="charts">
      {CHARTS.map((spec) => (
        <Chart spec={spec} />
      ))}
    </div>
  );
}

/** The legend shows the values under the pointer, or else the latest values. */
function Chart({ spec }: { readonly spec: ChartSpec }): VNode {
  const { history, theme } = useDashboard();
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const width = useWidth(container);
  const [cursor, setCursor] = useState<number | undefined>(undefined);
  const columns = useMemo(
    () =>
      columnsOf(
        history,
        spec.lines.map(({ metric }) => metric),
      ),
    [history, spec],
  );
  useEffect(() => {
    const created = new uPlot(plotOptions(spec, width, setCursor), columns, container.current!);
    plot.current = created;
    return () => created.destroy();
  }, [spec, width, theme]);
  useEffect(() => plot.current?.setData(columns), [columns]);

  const [atMs, ...values] = columns.map((column) => column.at(cursor ?? -1));
  return (
    <Card
      title={spec.title}
      tools={cursor !== undefined && <span class="small muted">{orDash(atMs, clock)}</span>}
    >
      <ul class="legend">
        {spec.lines.map(({ label }, i) => (
          <li>
            <span class="stroke" />
            {label} <b>{orDash(values[i], spec.format)}</b>
          </li>
        ))}
      </ul>
      <div class="plot" ref={container} role="img" aria-label={`${spec.title} over time`} />
    </Card>
  );
}
