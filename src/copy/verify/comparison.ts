// Finds the keys that differ, in bounded memory. The first pass reads both sides and sums their digests per bucket. If
// sums differ, a further pass reads the keys of as many differing buckets as fit in memory. The keys that differ there
// are fetched once more from each live side, because the scans have read them at different moments.
import type { OperatorUi } from "../../admin/operator-ui.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { ExpiryShift } from "../clocks.ts";
import type { KeySink } from "../model.ts";
import { blendedFraction, type Position, withProgress } from "../progress.ts";
import { SelectingSink } from "../selection.ts";
import { Meter, shiftedSink } from "../sinks.ts";
import { MARKER_NAME } from "../target/marker.ts";
import { bucketOf, Buckets } from "./buckets.ts";
import { Candidates } from "./candidates.ts";
import { type DigestReceiver, DigestSink } from "./digest-sink.ts";
import { compareIndexes } from "./indexes.ts";
import { LibraryVersions } from "./libraries.ts";
import type { KeyDifference, LibraryDifference, Outcome, Side, SideName } from "./model.ts";
import { PayloadDigester } from "./payloads.ts";
import { Periods } from "./periods.ts";
import { SideSink } from "./side-sink.ts";

const SIDE_NAMES = ["A", "B"] as const;
const PASS_BUDGET_BYTES = 16 * 2 ** 20;
const MAX_REREADS = 3;
/** An expiry time that is derived from PTTL is late by the time that the reply takes. */
const PTTL_TOLERANCE_MS = 2000;

export interface ComparisonOptions {
  /** The number of differing keys to list. No further pass starts once they are found. */
  readonly limit: number;
  /** Memory for the keys of one pass. Default: 16 MiB. */
  readonly passBudgetBytes?: number;
  /** Returns Unix milliseconds. Default: the system's clock. */
  readonly now?: () => number;
  /** Applies to side A. Default: none. */
  readonly shift?: ExpiryShift;
}

const perSide = <T>(make: (side: SideName) => T): Record<SideName, T> => ({ A: make("A"), B: make("B") });

const hasLibraries = ({ selection, source }: Side): boolean =>
  selection.includesLibraries && !source.lacksLibraries;

const byName = (x: KeyDifference, y: KeyDifference): number =>
  x.database - y.database || (x.key < y.key ? -1 : 1);

export class Comparison {
  readonly #payloads = new PayloadDigester();
  readonly #periods: Periods;
  #toleranceMs = 0;

  constructor(
    private readonly sides: Record<SideName, Side>,
    private readonly ui: Pick<OperatorUi, "showProgress">,
    private readonly options: ComparisonOptions,
  ) {
    this.#periods = new Periods(options.now);
  }

  /** Rejects with an OperatorError if a side cannot be read. */
  async run(): Promise<Outcome> {
    const { limit, passBudgetBytes = PASS_BUDGET_BYTES } = this.options;
    const buckets = new Buckets(this.#periods, this.#toleranceMs);
    const libraries = new LibraryVersions();
    const keys = perSide(() => 0);
    const sinks = await this.#readSides("comparing", (side) => ({
      library: (code) => libraries.add(side, code),
      value: (key, value) => {
        keys[side]++;
        buckets.add(side, key, value);
      },
    }));
    const sources = [this.sides.A.source, this.sides.B.source];
    if (this.#toleranceMs === 0 && sources.some((source) => source.hasExactExpiries === false)) {
      // Only reading reveals that a server lacks PEXPIRETIME. The sums must then cover rounded times.
      this.#toleranceMs = PTTL_TOLERANCE_MS;
      if (buckets.differing().length > 0) return await this.run();
    }

    let listedKeys: KeyDifference[] = [];
    let differingKeys = 0;
    const unfinishedSides = SIDE_NAMES.filter((side) => sinks[side].isUnfinished);
    const note = (differences: readonly KeyDifference[]): void => {
      differingKeys += differences.length;
      listedKeys = listedKeys.concat(differences).toSorted(byName).slice(0, limit);
    };
    if (unfinishedSides.length === 1)
      note([{ database: 0, key: MARKER_NAME, kind: sinks.A.isUnfinished ? "missing in B" : "missing in A" }]);
    while (differingKeys < Math.max(1, limit)) {
      const taken = buckets.take(passBudgetBytes);
      if (taken.size === 0) break;
      note(await this.#findDifferences(taken));
    }
    return {
      counts: perSide((side) => ({
        keys: keys[side],
        expiredKeys: sinks[side].digests.expiredKeys,
        libraries: hasLibraries(this.sides[side]) ? libraries.count(side) : undefined,
        skippedTypes: sinks[side].skippedTypes,
        skipped: sinks[side].skippedOf(this.sides[side]),
        ...sinks[side].findingsOf(this.sides[side]),
      })),
      unfinishedSides,
      listedKeys,
      differingKeys,
      isCountExact: buckets.differing().length === 0,
      libraries: await this.#compareLibraries(libraries),
      indexes: compareIndexes(
        this.sides,
        perSide((side) => sinks[side].indexes),
      ),
      expiryToleranceMs: this.#toleranceMs,
    };
  }

  async #compareLibraries(libraries: LibraryVersions): Promise<LibraryDifference[]> {
    const { A, B } = this.sides;
    if (!hasLibraries(A) || !hasLibraries(B)) return [];
    return libraries.differences({
      A: (await A.unevenLibraries?.()) ?? [],
      B: (await B.unevenLibraries?.()) ?? [],
    });
  }

  async #findDifferences(buckets: ReadonlySet<number>): Promise<KeyDifference[]> {
    const candidates = new Candidates(this.#periods, this.#toleranceMs);
    const sinks = await this.#readSides("locating differences", (side) => ({
      wants: (key) => buckets.has(bucketOf(key)),
      ...this.#recorder(side, candidates),
    }));
    let differences = candidates.keepDiffering();
    // If a round clears some keys, the data is changing, and another round may clear more.
    for (let round = 0; round < MAX_REREADS && differences.length > 0; round++) {
      const suspects = differences;
      await Promise.all(
        SIDE_NAMES.map((side) => this.#reread(side, sinks[side].databases, suspects, candidates)),
      );
      differences = candidates.keepDiffering();
      if (differences.length === suspects.length) break;
    }
    return differences;
  }

  /** @param databases the side's own database numbers, before `--map-db` */
  async #reread(
    side: SideName,
    databases: ReadonlySet<number>,
    suspects: readonly KeyDifference[],
    candidates: Candidates,
  ): Promise<void> {
    const { readKeys, selection } = this.sides[side];
    if (readKeys === undefined) return;
    candidates.forget(side);
    const digests = this.#digestSink(this.#recorder(side, candidates));
    const sink = new SelectingSink(selection, digests);
    for (const database of databases) {
      const mapped = selection.targetDatabase(database);
      const keys = suspects.filter((suspect) => suspect.database === mapped).map(({ key }) => bytesOf(key));
      if (keys.length > 0) await readKeys(database, keys, this.#shifted(side, sink));
    }
  }

  /** Reads both sides in parallel. The failure of one side stops the other. */
  async #readSides(
    activity: string,
    receiverOf: (side: SideName) => DigestReceiver,
  ): Promise<Record<SideName, SideSink>> {
    const unread = new Set(SIDE_NAMES);
    const read = async (side: SideName): Promise<void> => {
      await this.sides[side].source.read(meters[side].sink);
      unread.delete(side);
    };
    const receivers = perSide(receiverOf);
    const digests = perSide((side) => this.#digestSink(receivers[side]));
    const sinks = perSide((side) => new SideSink(this.sides[side].selection, digests[side]));
    const meters = perSide((side) => new Meter(this.#shifted(side, sinks[side])));
    const positionOf = (side: SideName): Position => {
      const { source, datasetBytes = 0 } = this.sides[side];
      const { keys, bytes } = meters[side];
      const expectedBytes = receivers[side].wants === undefined ? datasetBytes : 0;
      const fraction = unread.has(side)
        ? blendedFraction(source.fraction, { keys, bytes }, expectedBytes)
        : 1;
      return { keys, bytes, fraction };
    };
    const slowerPosition = (): Position => {
      const { A, B } = perSide(positionOf);
      return A.fraction < B.fraction ? A : B;
    };
    await withProgress(this.ui, activity, slowerPosition, () => Promise.all(SIDE_NAMES.map(read))).catch(
      (error: unknown) => {
        for (const side of SIDE_NAMES) digests[side].fail(error);
        throw error;
      },
    );
    return sinks;
  }

  #shifted(side: SideName, sink: KeySink): KeySink {
    const { shift } = this.options;
    return side === "A" && shift !== undefined ? shiftedSink(sink, shift) : sink;
  }

  #recorder(side: SideName, candidates: Candidates): DigestReceiver {
    const merged = new Set(this.sides[side].selection.options.mappedDatabases?.values());
    return { value: (key, value) => candidates.add(side, key, value, merged.has(key.database)) };
  }

  #digestSink(receiver: DigestReceiver): DigestSink {
    return new DigestSink(this.#payloads, this.#periods, receiver);
  }
}
