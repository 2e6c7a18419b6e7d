// Plots the points of a time series. The legend shows the point under the pointer, or else the last point.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { grouped } from "../../../base/numbers.ts";
import type { SeriesPlot } from "../../keys/model.ts";
import { useDashboard } from "../hooks/dashboard.ts";
import { themeValue } from "../hooks/theme.ts";
import { useWidth } from "../hooks/width.ts";
import { orDash } from "../model/format.ts";
import { type Axis, axisOf, sampleText, timestampText } from "../model/sample-axes.ts";
import { axisStyle, baseOptions, isolatedPoints } from "../overview/plot.ts";

const HEIGHT = 160;
/** The approximate width of a character in a label, in pixels. */
const CHARACTER_WIDTH = 7;

export function SeriesChart({ plot }: { readonly plot: SeriesPlot }): VNode {
  const { timestamps, values, bucketMs } = plot;
  const { theme } = useDashboard();
  const container = useRef<HTMLDivElement>(null);
  const width = useWidth(container);
  const [cursor, setCursor] = useState<number | undefined>(undefined);
  const [x, y] = [axisOf(timestamps, timestampText), axisOf(values, sampleText)];
  useEffect(() => {
    const options = { ...baseOptions(width, setCursor), ...sampleOptions(y) };
    const created = new uPlot(options, [x.positions as number[], y.positions], container.current!);
    return () => created.destroy();
  }, [plot, width, theme]);
  return (
    <div>
      <ul class="legend">
        <li>{bucketMs === undefined ? "Samples" : `Averages per ${grouped(bucketMs)} ms`}</li>
        <li>
          {orDash(timestamps.at(cursor ?? -1), timestampText)}{" "}
          <b>{orDash(values.at(cursor ?? -1), sampleText)}</b>
        </li>
      </ul>
      <div class="plot" ref={container} role="img" aria-label="Values over time" />
      <p class="small muted">{[...x.labels.values()].join(" to ")}</p>
    </div>
  );
}

function sampleOptions({ labels }: Axis): Omit<uPlot.Options, "width"> {
  const texts = [...labels.values()];
  const stroke = themeValue("--accent");
  return {
    height: HEIGHT,
    padding: [12, 14, 12, 0],
    scales: { x: { time: false, range: [0, 1] }, y: { range: [0, 1] } },
    axes: [
      { show: false },
      {
        ...axisStyle(),
        size: 14 + CHARACTER_WIDTH * Math.max(0, ...texts.map((text) => text.length)),
        grid: { stroke: themeValue("--line"), width: 1 },
        splits: [...labels.keys()],
        values: texts,
      },
    ],
    series: [{}, { stroke, width: 1.5, points: { ...isolatedPoints(), size: 6, fill: stroke } }],
  };
}
