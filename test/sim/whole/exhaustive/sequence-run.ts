// One run of the first sweep: a sequence of events on a shard of three nodes, with writes in between.
import type { Simulation } from "../../io/simulation.ts";
import type { Configuration } from "./configurations.ts";
import { applies, type Event, isFault, nodeOf, perform } from "./events.ts";
import { JudgedCluster } from "./judged-cluster.ts";
import { hasWriter, nextEvents, type Past } from "./pruning.ts";

/** The time for the writes between two events. A connected shard acknowledges a write well within it. */
const WRITE_MS = 10;
const WRITE_COUNT = 2;

export interface SequenceRun {
  readonly configuration: Configuration;
  /** The greatest length of a sequence in this sweep. */
  readonly depth: number;
  /** Returns the next event, or undefined to end the sequence. `options` are the events that pruning leaves. */
  choose(options: readonly Event[]): Event | undefined;
}

export async function runSequence(sim: Simulation, run: SequenceRun, problems: string[]): Promise<void> {
  const judged = await JudgedCluster.start(sim, run.configuration, [3, 1, 1], problems);
  let past: Past = { events: [], isSameInstant: false, hadWriter: true };
  for (;;) {
    const event = run.choose(nextEvents(judged, past, run.depth));
    if (event === undefined) break;
    if (!applies(judged, event)) throw new Error(`the event ${event} does not apply`);
    const events = [...past.events, event];
    const hadWriter = hasWriter(judged);
    if (!(await perform(judged, event))) break;
    const isSameInstant = isFault(event) && !hasWriter(judged);
    past = { events, isSameInstant, hadWriter };
    // The probe writes by itself during a wait, and in the progress check after the last event.
    if (isSameInstant || nodeOf(event) === undefined || events.length === run.depth) continue;
    for (let count = 0; count < WRITE_COUNT; count++) {
      judged.judge.probe.send();
      await sim.sleep(WRITE_MS);
    }
  }
  await judged.finish();
}
