// The first sweep's scenario: a sequence of events on one shard, with writes in between.
import type { Simulation } from "../../io/simulation.ts";
import type { Configuration } from "./configurations.ts";
import { applies, type Event, isOutage, isWait, perform } from "./events.ts";
import { finish } from "./finish.ts";
import { JudgedCluster } from "./judged-cluster.ts";
import { nextEvents, type Past, type Scope } from "./pruning.ts";

/** The time for the writes between two events. A connected shard acknowledges a write well within it. */
const WRITE_MS = 10;
const WRITE_COUNT = 2;

export interface SequenceRun extends Scope {
  readonly configuration: Configuration;
  /** The number of nodes in the judged shard, from 1 to 3. */
  readonly size: number;
}

/**
 * Performs events until `choose` returns undefined, and finishes the run.
 * @param choose receives the number of events so far, and the events that may follow
 */
export async function runSequence(
  sim: Simulation,
  run: SequenceRun,
  problems: string[],
  choose: (position: number, options: readonly Event[]) => Event | undefined,
): Promise<void> {
  // Only events outside the core set use the replica of n5.
  const layout = [[1, 2, 3].slice(0, run.size), run.eventSet === "all" ? [5, 7] : [5], [6]];
  const judged = await JudgedCluster.start(sim, run.configuration, layout, problems);
  let past: Past = { events: [], isSameInstant: false, hadWriter: true };
  for (;;) {
    const event = choose(past.events.length, nextEvents(judged, past, run));
    if (event === undefined) break;
    if (!applies(judged, event)) throw new Error(`the event ${event} does not apply`);
    const events = [...past.events, event];
    const hadWriter = judged.hasWriter;
    if (!(await perform(judged, event))) break;
    const isSameInstant = isOutage(event) && !judged.hasWriter;
    past = { events, isSameInstant, hadWriter };
    // The probe writes by itself during a wait, and in the progress check after the last event.
    if (isSameInstant || isWait(event) || events.length === run.depth) continue;
    for (let count = 0; count < WRITE_COUNT; count++) {
      judged.judge.probe.send();
      await sim.sleep(WRITE_MS);
    }
  }
  await finish(judged);
}
