// The first sweep's scenario: a sequence of events on a shard of three nodes, with writes in between.
import type { Simulation } from "../../io/simulation.ts";
import type { Configuration } from "./configurations.ts";
import { applies, type Event, isFault, nodeOf, perform } from "./events.ts";
import { JudgedCluster } from "./judged-cluster.ts";
import { hasWriter, nextEvents, type Past } from "./pruning.ts";

/** The time for the writes between two events. A connected shard acknowledges a write well within it. */
const WRITE_MS = 10;
const WRITE_COUNT = 2;

/** What a sequence has led to. */
export interface Situation {
  /** The events that may follow. */
  readonly options: readonly Event[];
  /** Equal for two runs of the same events if they have led to the same roles and options. */
  readonly fingerprint: string;
}

export const startShard = (
  sim: Simulation,
  configuration: Configuration,
  problems: string[],
): Promise<JudgedCluster> => JudgedCluster.start(sim, configuration, [3, 1, 1], problems);

/**
 * Performs events until `choose` returns undefined. The caller then finishes the run.
 * @param depth the greatest length of a sequence in this sweep
 */
export async function performSequence(
  judged: JudgedCluster,
  depth: number,
  choose: (position: number, situation: Situation) => Event | undefined,
): Promise<void> {
  const { sim } = judged.cluster;
  let past: Past = { events: [], isSameInstant: false, hadWriter: true };
  for (;;) {
    const options = nextEvents(judged, past, depth);
    const fingerprint = `${judged.nodes.map(({ isMaster }) => isMaster)} ${options}`;
    const event = choose(past.events.length, { options, fingerprint });
    if (event === undefined) return;
    if (!applies(judged, event)) throw new Error(`the event ${event} does not apply`);
    const events = [...past.events, event];
    const hadWriter = hasWriter(judged);
    if (!(await perform(judged, event))) return;
    const isSameInstant = isFault(event) && !hasWriter(judged);
    past = { events, isSameInstant, hadWriter };
    // The probe writes by itself during a wait, and in the progress check after the last event.
    if (isSameInstant || nodeOf(event) === undefined || events.length === depth) continue;
    for (let count = 0; count < WRITE_COUNT; count++) {
      judged.judge.probe.send();
      await sim.sleep(WRITE_MS);
    }
  }
}
