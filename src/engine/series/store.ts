// The time series of the selected database. Methods that allocate throw OUT_OF_MEMORY before they change anything.
import { LOOKUP_NO_TOUCH } from "../../../assembly/abi.ts";
import { REFUSED_WITH_TEXT } from "../../../assembly/status.ts";
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import type { LookupMode } from "../keyspace/lookup-mode.ts";
import { kindIndex } from "../keyspace/value-types.ts";
import type { Memory } from "../memory.ts";
import { orThrow } from "../refused.ts";
import { type Bytes, Scratch } from "../scratch.ts";
import { AGGREGATORS, DUPLICATE_POLICIES, type Matcher, type Rule, type SeriesSettings } from "./model.ts";
import { encodeLabels, encodeMatcher, encodeText, endOfText } from "./texts.ts";

/** The keys and labels that one request may copy. GROUPBY joins keys, and Node.js has no string of 512 MiB. */
const MAX_HEAD_BYTES = 500 * 2 ** 20;

const HEADS_TOO_LARGE = new ReplyError(
  `ERR TSDB: the keys and labels of the matching series exceed ${MAX_HEAD_BYTES >> 20} MiB: use a narrower filter`,
);

/** The address of a series. It is valid until the keyspace changes. */
export type SeriesEntry = number & { readonly entry: unique symbol };

/** The samples of a series at one moment. Later writes do not change a view. It needs `release`. */
export type View = number & { readonly view: unique symbol };

/** The key of a series, and its encoded labels (texts.ts). */
export interface Head {
  readonly key: string;
  readonly labels: string;
}

export class SeriesStore {
  /** The index of the extended kind. */
  readonly kind: number;
  readonly scratch: Scratch;

  constructor(readonly memory: Memory) {
    this.kind = kindIndex(memory, "TSDB-TYPE")!;
    this.scratch = new Scratch(memory);
  }

  /** Returns undefined if the key is missing or has another type. */
  find(key: Bytes, mode: LookupMode = LOOKUP_NO_TOUCH): SeriesEntry | undefined {
    const { ptr, length } = this.scratch.copyIn(key);
    return ((this.memory.wasm.seriesFind(ptr, length, mode) >>> 0) as SeriesEntry) || undefined;
  }

  /** Requires that the key is free. */
  create(key: string, settings: SeriesSettings): SeriesEntry {
    const { ptr, length } = this.scratch.copyIn(bytesOf(key + encodeLabels(settings.labels)));
    const { wasm } = this.memory;
    const address = wasm.seriesCreate(
      ptr,
      key.length,
      ptr + key.length,
      length - key.length,
      !settings.isCompressed,
    );
    const entry = orOutOfMemory(address) as SeriesEntry;
    this.#configure(entry, settings, undefined);
    return entry;
  }

  /** The encoding of a series cannot change. */
  alter(entry: SeriesEntry, changes: Partial<SeriesSettings>): void {
    this.#configure(
      entry,
      changes,
      changes.labels && this.scratch.copyIn(bytesOf(encodeLabels(changes.labels))),
    );
  }

  #configure(entry: SeriesEntry, settings: Partial<SeriesSettings>, labels: Slice | undefined): void {
    const { retentionMs = -1n, chunkBytes = -1, policy, ignoredTimeMs = -1n, ignoredValue = -1 } = settings;
    const code = policy === undefined ? -1 : DUPLICATE_POLICIES.indexOf(policy) + 1;
    const { ptr, length } = labels ?? { ptr: 0, length: -1 };
    const { wasm } = this.memory;
    orThrow(
      wasm.seriesConfigure(entry, retentionMs, chunkBytes, code, ignoredTimeMs, ignoredValue, ptr, length),
    );
  }

  /** Adds a rule. Throws a ReplyError if the two series cannot be linked. */
  link(source: SeriesEntry, destination: SeriesEntry, { aggregator, bucketMs, alignmentMs }: Rule): void {
    const code = AGGREGATORS.indexOf(aggregator) + 1;
    this.#check(this.memory.wasm.seriesLink(source, destination, code, bucketMs, alignmentMs));
  }

  /** Throws a ReplyError if there is no such rule. */
  unlink(source: SeriesEntry, destination: string): void {
    const { ptr } = this.scratch.copyIn(bytesOf(encodeText(destination)));
    this.#check(this.memory.wasm.seriesUnlink(source, ptr));
  }

  /** Visits the keys that a series names as its source and destinations, whether they exist or not. */
  eachLinkedKey(entry: SeriesEntry, visit: (key: Slice) => void): void {
    const { memory } = this;
    for (let i = 0; memory.wasm.seriesLinkedKey(entry, i) !== 0; i++) visit(memory.result());
  }

  /**
   * Returns the series that have labels and pass all matchers, in no order.
   * @param slots a bitmap of the slots whose keys count. Default: all slots.
   */
  match(matchers: readonly Matcher[], slots?: Uint8Array): SeriesEntry[] {
    const { memory } = this;
    const filter = matchers.map(encodeMatcher).join("");
    const { ptr } = this.scratch.copyIn(bytesOf(filter + (slots === undefined ? "" : byteText(slots))));
    const list = orOutOfMemory(
      memory.wasm.seriesMatch(ptr, filter.length, slots === undefined ? 0 : ptr + filter.length),
    );
    const entries = Array.from(memory.u32.subarray(list >>> 2, (list >>> 2) + memory.result().length));
    memory.free(list);
    return entries as SeriesEntry[];
  }

  /** Throws a ReplyError if the heads are too large. */
  headsOf(entries: readonly SeriesEntry[]): Head[] {
    const { memory } = this;
    let bytes = 0;
    return entries.map((entry) => {
      memory.wasm.seriesHead(entry);
      if ((bytes += memory.result().length) > MAX_HEAD_BYTES) throw HEADS_TOO_LARGE;
      const texts = this.#resultText();
      const keyEnd = endOfText(texts, 0);
      return { key: texts.slice(4, keyEnd), labels: texts.slice(keyEnd) };
    });
  }

  /** Returns the number of samples at or after `time`. */
  countFrom(entry: SeriesEntry, time: bigint): number {
    return this.memory.wasm.seriesCountFrom(entry, time);
  }

  /** @param withLatest true to include the open bucket of the rule that writes to the series */
  view(entry: SeriesEntry, withLatest: boolean): View {
    return orOutOfMemory(this.memory.wasm.seriesView(entry, withLatest ? 1 : 0)) as View;
  }

  release(view: View): void {
    this.memory.wasm.seriesRelease(view);
  }

  #check(status: number): void {
    if (status === REFUSED_WITH_TEXT) throw new ReplyError(this.#resultText());
    orThrow(status);
  }

  #resultText(): string {
    const { ptr, length } = this.memory.result();
    return byteText(this.memory.bytes, ptr, ptr + length);
  }
}

export function orOutOfMemory(address: number): number {
  if (address === 0) throw OUT_OF_MEMORY;
  return address >>> 0;
}
