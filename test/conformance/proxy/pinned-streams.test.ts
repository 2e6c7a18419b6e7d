// Runs the conformance streams through the proxy on a pinned database. The tests of transactions, blocking commands
// and scripts include that subject themselves.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { seeded } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { type Server, startRedis } from "../../support/servers.ts";
import { areServedByProxy, usePinnedSubject, usesOtherDatabase } from "../harness/pinned.ts";
import { compareState } from "../harness/state.ts";
import { isProbe, type Step } from "../harness/step.ts";
import { compareStream, report } from "../harness/stream.ts";
import { genericStep } from "../keyspace/generic.stream.ts";
import { mixedStep } from "../keyspace/mixed.stream.ts";
import { sortingStep } from "../keyspace/sort.stream.ts";
import { programStep } from "../scripting/programs.stream.ts";
import { bitmapStep } from "../types/bitmaps.stream.ts";
import { geoStep } from "../types/geo.stream.ts";
import { hashStep } from "../types/hashes.stream.ts";
import { hyperLogLogStep } from "../types/hyperloglogs.stream.ts";
import { mixedScoresStep } from "../types/lexranges.stream.ts";
import { listStep } from "../types/lists.stream.ts";
import { setStep } from "../types/sets.stream.ts";
import { sortedSetStep } from "../types/sortedsets.stream.ts";
import { streamStep } from "../types/streams.stream.ts";
import { stringStep } from "../types/strings.stream.ts";

const STEPS = Number(process.env["SLOTMESH_STEPS"] ?? repetitions(600, 5000));
const STREAMS = {
  stringStep, bitmapStep, hashStep, listStep, setStep, sortedSetStep, mixedScoresStep, geoStep, hyperLogLogStep,
  streamStep, genericStep, sortingStep, mixedStep, programStep,
}; // prettier-ignore

const scope = fileScope();
const subject = usePinnedSubject();
let redis: Server;
/** The names and default values of the directives that the streams change. */
let limits: string[];
beforeAll(async () => {
  redis = await startRedis(scope);
  const patterns = ["*-max-listpack-*", "set-max-*", "hll-*", "stream-node-*", "list-compress-depth"];
  limits = (await (await redis.connect()).must("CONFIG", "GET", ...patterns)) as string[];
}, 60_000);

/** A probe's name lists its requests. */
function isComparable(step: Step): boolean {
  if (!isProbe(step)) return !usesOtherDatabase(step.args);
  if (!step.name.startsWith("MULTI of ")) return !step.name.includes("then MOVE ");
  return areServedByProxy(step.name.split(/ of |; /).map((line) => [line]));
}

const PROTOCOLS = [2, 3] as const;

// Outside a soak, the streams alternate between the protocols, and the stream of all types uses both.
for (const [index, [name, generate]] of Object.entries(STREAMS).entries())
  test.each(generate === mixedStep ? [...PROTOCOLS] : variants(PROTOCOLS, index % 2))(
    `${name}, RESP%d`,
    (protocol) =>
      seeded(async (random) => {
        const pair = { theirs: await redis.connect({ protocol }), ours: await subject.connect({ protocol }) };
        const master = await subject.connectDirectly({ protocol });
        /** The streams change encoding limits and inspect values, which an operator does on the node. */
        const withDirectConfig = (step: Step): Step => {
          const title = isProbe(step) ? step.name : step.args.join(" ");
          if (!/^((FLUSHALL, )?CONFIG|DEBUG|PFSELFTEST)/i.test(title)) return step;
          return {
            name: title,
            find: async (client) => {
              const node = client === pair.ours ? master : client;
              return isProbe(step) ? step.find(node) : String((await node.reply(...step.args)).raw);
            },
          };
        };
        await Promise.all([pair.theirs.ok("FLUSHDB"), pair.ours.ok("FLUSHDB")]);
        for (const node of [pair.theirs, master]) await node.ok("CONFIG", "SET", ...limits);
        const steps = Array.from({ length: STEPS }, () => generate(random, "alone"));
        const differences = await compareStream(pair, steps.filter(isComparable).map(withDirectConfig));
        // As in the geo test itself, stored distances are not compared.
        if (differences.length === 0 && generate !== geoStep) differences.push(...(await compareState(pair)));
        expect(differences.length === 0 ? undefined : report(differences)).toBeUndefined();
      }),
    120_000,
  );
