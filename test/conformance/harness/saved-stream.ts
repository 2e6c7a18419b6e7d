// Shrinks a failed sequence of random test steps (see step.ts) to the steps that cause the failure, and saves
// the result to a file. `SLOTMESH_STREAM=<name>` replays the file. Names in the code call such a sequence a
// "stream", which is unrelated to Redis streams.
//
// The file stores the seed and the indexes of the remaining steps, so it is valid only as long as the
// generator produces the same steps. It also lists the requests as text, for readers and to detect a changed
// generator.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { printRequest } from "../../support/resp.ts";
import { ROOT } from "../../support/servers.ts";
import { isProbe, type Step } from "./step.ts";

const FOLDER = join(ROOT, ".failed");

export interface SavedStream {
  /** The test title, such as `sorting, alone, RESP2`. */
  readonly test: string;
  readonly seed: number;
  /**
   * The number of steps that were generated. `kept` lists the indexes of the steps that remain after
   * shrinking.
   */
  readonly drawn: number;
  readonly kept: readonly number[];
  readonly requests: readonly string[];
}

/** Writes the shrunk sequence to a file. Returns the name to pass in SLOTMESH_STREAM. */
export function saveStream(
  test: string,
  seed: number,
  steps: readonly Step[],
  kept: readonly number[],
): string {
  const name = `${test.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-")}-${seed}`;
  const requests = kept.map((index) => textOf(steps[index]!));
  const stream: SavedStream = { test, seed, drawn: steps.length, kept, requests };
  mkdirSync(FOLDER, { recursive: true });
  writeFileSync(join(FOLDER, `${name}.json`), `${JSON.stringify(stream, undefined, 2)}\n`);
  return name;
}

/** Loads the saved sequence that SLOTMESH_STREAM names. Returns undefined if the variable is not set. */
export function chosenStream(): SavedStream | undefined {
  const name = process.env["SLOTMESH_STREAM"];
  if (name === undefined) return undefined;
  const path = join(FOLDER, `${name}.json`);
  if (!existsSync(path)) throw new Error(`there is no saved stream named ${name}: ${path} does not exist`);
  return JSON.parse(readFileSync(path, "utf8")) as SavedStream;
}

/**
 * Selects the steps of a saved sequence from the regenerated `steps`. Throws if the generator now produces
 * different steps.
 */
export function keptSteps({ kept, requests }: SavedStream, steps: readonly Step[]): readonly Step[] {
  return kept.map((index, i) => {
    const step = steps[index];
    if (step === undefined || textOf(step) !== requests[i])
      throw new Error(
        `the generator has changed since the stream was saved: it no longer produces ${requests[i]}`,
      );
    return step;
  });
}

const textOf = (step: Step): string => (isProbe(step) ? step.name : printRequest(step.args));

/**
 * Removes the steps that a failure does not need, in chunks of decreasing size. Returns the indexes of the
 * remaining steps.
 * @param fails returns true if the steps with these indexes still fail
 * @param canContinue called before each attempt; false stops the search
 */
export async function shrink(
  count: number,
  fails: (kept: readonly number[]) => Promise<boolean>,
  canContinue: () => boolean,
): Promise<readonly number[]> {
  let kept: readonly number[] = Array.from({ length: count }, (_, i) => i);
  for (let size = Math.ceil(count / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    // Start at the end, because all steps after the failing step can be removed.
    for (let from = kept.length - size; from > -size && canContinue(); from -= size) {
      const fewer = [...kept.slice(0, Math.max(from, 0)), ...kept.slice(from + size)];
      if (await fails(fewer)) kept = fewer;
    }
  }
  return kept;
}
