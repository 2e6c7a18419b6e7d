// Presents the survey's results, worst first.
import { OURS } from "../peers/products.ts";
import { type Findings, median, type Table, times } from "../report.ts";
import { UNMEASURED } from "./forms.ts";
import { CLIENTS, PIPELINE } from "./trial.ts";

/** For each form and server: the CPU time per request of each round, in microseconds. */
export type Survey = Record<string, Record<string, number[]>>;

const LOSING_RATIO = 0.9;

/** Rounds the median as the table shows it, so that a ratio is the quotient of the figures beside it. */
const shownMedian = (values: readonly number[]): number => Number(median(values).toFixed(3));

export function present(survey: Survey): Findings {
  const forms = Object.entries(survey).map(([name, { [OURS]: own, ...peers }]) => {
    const medians = Object.entries(peers).map(([peer, values]) => ({ peer, peerUs: shownMedian(values) }));
    return { name, ownUs: shownMedian(own!), best: medians.toSorted((a, b) => a.peerUs - b.peerUs)[0] };
  });
  const compared = forms
    .flatMap(({ name, ownUs, best }) =>
      best === undefined ? [] : [{ name, ownUs, ...best, ratio: best.peerUs / ownUs }],
    )
    .toSorted((a, b) => a.ratio - b.ratio);
  const alone = forms.filter(({ best }) => best === undefined).toSorted((a, b) => b.ownUs - a.ownUs);
  const summary = summarize(compared.map(({ ratio }) => ratio));
  const unmeasured = Object.entries(UNMEASURED).map(([name, reason]) => `${name} (${reason})`);
  const tables: Table[] = [
    {
      title: "CPU time per request, worst first",
      note: `Medians of the rounds, all threads. One standalone server per product, ${CLIENTS} clients, pipeline ${PIPELINE}.`,
      columns: ["form", "slotmesh, µs", "best peer, µs", "ratio", "best peer"],
      rows: compared.map(({ name, ownUs, peerUs, ratio, peer }) => [
        name,
        ownUs.toFixed(3),
        peerUs.toFixed(3),
        times(ratio),
        peer,
      ]),
    },
    {
      title: "Forms that no installed peer has",
      note: "CPU time per request.",
      columns: ["form", "slotmesh, µs"],
      rows: alone.map(({ name, ownUs }) => [name, ownUs.toFixed(3)]),
    },
    {
      title: `Summary of ${compared.length} compared forms`,
      note: `Not measured: ${unmeasured.join(", ")}.`,
      columns: ["measure", "value"],
      rows: Object.entries(summary).map(([name, value]) => [name, value.toFixed(2)]),
    },
  ];
  const figures = {
    ...summary,
    ...Object.fromEntries(compared.map(({ name, ratio }) => [`${name}: CPU ratio`, ratio])),
    ...Object.fromEntries(alone.map(({ name, ownUs }) => [`${name}: µs`, ownUs])),
  };
  return { tables: tables.filter(({ rows }) => rows.length > 0), figures, samples: survey };
}

function summarize(ratios: readonly number[]): Record<string, number> {
  if (ratios.length === 0) return {};
  const losing = ratios.filter((ratio) => ratio < LOSING_RATIO);
  return {
    "median ratio": median(ratios),
    [`forms below ${LOSING_RATIO}, %`]: (100 * losing.length) / ratios.length,
    "worst ratio": Math.min(...ratios),
  };
}
