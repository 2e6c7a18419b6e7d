// Configures uPlot for the small time-series charts.
import type uPlot from "uplot";
import { themeValue } from "../hooks/theme.ts";
import { clock, type Format } from "../model/format.ts";
import { isolatedIndexes, type Metric } from "../model/series.ts";

export interface ChartSpec {
  readonly title: string;
  readonly format: Format;
  /** The allowed distances between grid lines. Default: round decimal numbers. */
  readonly steps?: number[];
  /** The first line is solid, and the second is dashed. */
  readonly lines: readonly { readonly label: string; readonly metric: Metric }[];
}

const TICK_STEPS_MS = [5, 10, 15, 30, 60, 120, 300].map((seconds) => seconds * 1000);
const HEIGHT = 124;
const MIN_SPAN_MS = 30_000;

/** Receives the index of the data point under the pointer. */
type OnCursor = (index: number | undefined) => void;

export const axisStyle = (): uPlot.Axis => ({
  stroke: themeValue("--muted"),
  font: `11px ${themeValue("--font")}`,
  ticks: { show: false },
});

export const isolatedPoints = (): uPlot.Series.Points => ({
  show: false,
  size: 4,
  filter: ({ data }, i) => isolatedIndexes([...data[i]!]),
});

export const baseOptions = (width: number, onCursor: OnCursor): Omit<uPlot.Options, "height" | "series"> => ({
  width,
  legend: { show: false },
  cursor: { y: false, drag: { x: false, y: false } },
  hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)] },
});

export function plotOptions(
  { format, steps, lines }: ChartSpec,
  width: number,
  onCursor: OnCursor,
): uPlot.Options {
  const axis = axisStyle();
  const styles = [
    { stroke: themeValue("--accent"), fill: themeValue("--accent-area") },
    { stroke: themeValue("--second-line"), dash: [2 * devicePixelRatio, 2 * devicePixelRatio] },
  ];
  const points = isolatedPoints();
  return {
    ...baseOptions(width, onCursor),
    height: HEIGHT,
    ms: 1,
    padding: [8, 22, 0, 0],
    scales: {
      x: { range: ({ data: [times] }) => timeRange(times[0] ?? 0, times[times.length - 1] ?? 0) },
      y: { range: (_plot, _min, max) => [0, Math.max(1, max) * 1.15] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        gap: 8,
        space: 70,
        incrs: TICK_STEPS_MS,
        grid: { show: false },
        values: (_, ticks) => ticks.map(clock),
      },
      {
        ...axis,
        ...(steps && { incrs: steps }),
        size: 50,
        space: 22,
        grid: { stroke: themeValue("--line"), width: 1 },
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [{}, ...lines.map((_, i) => ({ ...styles[i], width: 1.5, points }))],
  };
}

function timeRange(firstAtMs: number, lastAtMs: number): [number, number] {
  return [Math.min(firstAtMs, lastAtMs - MIN_SPAN_MS), lastAtMs];
}
