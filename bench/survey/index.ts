// Benchmark: the CPU time of a typical form of every command, compared with the best installed peer. All forms run on
// the same processes, so that a JIT cannot specialize in one of them.
import type { Scope } from "../../test/support/cleanup.ts";
import { withScope } from "../load.ts";
import { deploy } from "../peers/index.ts";
import { installedProducts, OURS, startProduct } from "../peers/products.ts";
import { type BenchedServer, untilIdle } from "../peers/rounds.ts";
import { rotate } from "../peers/statistics.ts";
import type { Topology } from "../peers/topologies.ts";
import { type Findings, type Options, selectRows } from "../report.ts";
import type { Form } from "./form.ts";
import { commandsWithoutForm, FORMS } from "./forms.ts";
import { present, type Survey } from "./tables.ts";
import { Trial } from "./trial.ts";

/** The CPU time of one server in one round. */
const ROUND_MS = 25;
/** The CPU time in which slotmesh compiles a form's code. The first form also compiles the code that all forms share. */
const WARM_UP_MS = { first: 2000, later: 250 };
const QUICK_KEYS = 128;
/** How a peer rejects a command or an option that it lacks. */
const UNSUPPORTED = /ERR (unknown (sub)?command|syntax error)/;

const standalone: Topology = async (scope, product) => [
  await startProduct(scope, product, { "cluster-enabled": "no" }),
];

async function startTrials(scope: Scope, servers: readonly BenchedServer[], form: Form): Promise<Trial[]> {
  const trials: Trial[] = [];
  for (const server of servers) {
    const trial = new Trial(scope, server, form);
    try {
      await trial.start();
      trials.push(trial);
    } catch (error) {
      if (server.name === OURS || !UNSUPPORTED.test(String(error))) throw error;
    }
  }
  return trials;
}

async function measureTrials(
  trials: readonly Trial[],
  warmUpMs: number,
  { isQuick, rounds }: Options,
): Promise<Survey[string]> {
  if (!isQuick) {
    const own = trials.find(({ server }) => server.name === OURS)!;
    await own.measure(warmUpMs);
    await untilIdle(own.server);
  }
  const samples: Survey[string] = {};
  for (let round = 0; round < rounds; round++) {
    for (const trial of rotate(trials, round))
      (samples[trial.server.name] ??= []).push(await trial.measure(isQuick ? 0 : ROUND_MS));
  }
  for (const trial of trials) await trial.verify();
  return samples;
}

export async function run(options: Options): Promise<Findings> {
  const missing = commandsWithoutForm(FORMS);
  if (missing.length > 0) throw new Error(`add a form to bench/survey for: ${missing.join(", ")}`);
  return withScope(async (scope) => {
    const servers = await Promise.all(installedProducts().map((each) => deploy(scope, standalone, each)));
    const survey: Survey = {};
    for (const [index, form] of selectRows(FORMS, options).entries()) {
      const warmUpMs = index === 0 ? WARM_UP_MS.first : WARM_UP_MS.later;
      const sized = options.isQuick ? { keys: QUICK_KEYS, ...form } : form;
      try {
        survey[form.name] = await withScope(async (inner) =>
          measureTrials(await startTrials(inner, servers, sized), warmUpMs, options),
        );
      } catch (error) {
        throw new Error(`${form.name}: ${String(error)}`, { cause: error });
      }
    }
    return present(survey);
  });
}
