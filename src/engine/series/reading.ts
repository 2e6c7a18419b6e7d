// The views and the engine's query of one request. `close` frees them, whether the request has finished or not.
import { SERIES_FIELD_BYTES } from "../../../assembly/abi.ts";
import { ReplyError } from "../../resp/errors.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";
import type { Arena } from "../../resp/reply.ts";
import { AGGREGATORS, type Range, rowBytesOf, rowCountOf, type Rows, type Steps, widthOf } from "./model.ts";
import { orOutOfMemory, type SeriesEntry, type SeriesStore, type View } from "./store.ts";

/** The rows that one request may collect: 8 million samples. */
const MAX_ROW_BYTES = 128 * 2 ** 20;
/** The rows that one step writes as RESP. */
const WRITTEN_ROW_BYTES = 4096;

const TOO_MANY_ROWS = new ReplyError(
  `ERR TSDB: the result exceeds ${MAX_ROW_BYTES >> 20} MiB of samples: use COUNT, a shorter range or larger buckets`,
);

export interface RowFormat {
  readonly protocol: 2 | 3;
  readonly isReverse: boolean;
  /** True to put the values of a row in an array of their own. */
  readonly isNested?: boolean;
}

export class Reading {
  readonly #views: View[] = [];
  #query: { readonly range: Range; readonly address: number } | undefined;
  #bytesLeft = MAX_ROW_BYTES;
  /** The rows that ranges with EMPTY have produced, whether kept or not. The data does not bound their number. */
  #filledBytes = 0;

  constructor(readonly store: SeriesStore) {}

  view(entry: SeriesEntry, withLatest = false): View {
    const view = this.store.view(entry, withLatest);
    this.#views.push(view);
    return view;
  }

  close(): void {
    for (const view of this.#views.splice(0)) this.store.release(view);
    this.#freeQuery();
  }

  /** Counts rows against the limit of the request. Throws a ReplyError beyond it. */
  charge(bytes: number): void {
    if ((this.#bytesLeft -= bytes) < 0) throw TOO_MANY_ROWS;
  }

  /** Returns the last sample as one row, or no row. */
  last(view: View): Rows {
    const { memory } = this.store;
    memory.wasm.seriesLast(view);
    return { width: 1, bytes: alignedCopyOf(memory.bytes, memory.result().ptr, memory.result().length) };
  }

  /** A reverse range with a count reads a tail of the series, and doubles the tail until it has enough rows. */
  *rows(view: View, range: Range): Steps<Rows> {
    const { memory } = this.store;
    const query = this.#queryFor(range);
    const width = widthOf(range);
    const wantedBytes = range.count * rowBytesOf(width);
    const rows = new GrowingBytes(0);
    for (let tailChunks = range.isReverse && range.count < Infinity ? 1 : 0; ; tailChunks *= 2) {
      const isWhole = memory.wasm.seriesBegin(query, view, range.count, tailChunks) !== 0;
      for (let isDone = false; !isDone;) {
        isDone = memory.wasm.seriesStep(query) !== 0;
        const { ptr, length } = memory.result();
        if (range.aggregation?.fillsEmpty === true && (this.#filledBytes += length) > MAX_ROW_BYTES)
          throw TOO_MANY_ROWS;
        append(rows, memory.bytes.subarray(ptr + Math.max(0, length - wantedBytes), ptr + length));
        this.charge(Math.min(length, wantedBytes));
        // Only the last rows of a tail are wanted. Dropping the others in batches keeps the cost linear.
        if (rows.end >= (isDone ? wantedBytes : 2 * wantedBytes)) this.#keepLast(rows, wantedBytes);
        yield;
      }
      if (isWhole || rows.end >= wantedBytes) break;
      this.#keepLast(rows, 0);
    }
    return { width, bytes: rows.bytes.subarray(0, rows.end) };
  }

  #keepLast(rows: GrowingBytes, bytes: number): void {
    rows.bytes.copyWithin(0, rows.end - bytes, rows.end);
    this.charge(bytes - rows.end);
    rows.end = bytes;
  }

  /** Appends each row as a RESP array. */
  *write(rows: Rows, { protocol, isReverse, isNested = false }: RowFormat, output: Arena): Steps<void> {
    const { memory, scratch } = this.store;
    const { width, bytes } = rows;
    const rowBytes = rowBytesOf(width);
    const total = rowCountOf(rows);
    for (let done = 0; done < total;) {
      const count = Math.min(total - done, Math.ceil(WRITTEN_ROW_BYTES / rowBytes));
      const first = isReverse ? total - done - count : done;
      const input = scratch.reserve(count * (rowBytes + (width + 1) * SERIES_FIELD_BYTES));
      memory.bytes.set(bytes.subarray(first * rowBytes, (first + count) * rowBytes), input);
      const text = input + count * rowBytes;
      const end = memory.wasm.seriesWriteRows(
        input,
        count,
        width,
        isReverse ? 1 : 0,
        isNested ? 1 : 0,
        protocol,
        text,
      );
      append(output, memory.bytes.subarray(text, end >>> 0));
      done += count;
      yield;
    }
  }

  #queryFor(range: Range): number {
    if (this.#query?.range === range) return this.#query.address;
    this.#freeQuery();
    const { memory, scratch } = this.store;
    const { from, to, times, values: [min, max] = [NaN, NaN], aggregation } = range;
    const list =
      times.length === 0 ? 0 : scratch.copyIn(new Uint8Array(BigUint64Array.from(times).buffer)).ptr;
    const address = orOutOfMemory(memory.wasm.seriesQuery(from, to, min, max, list, times.length));
    this.#query = { range, address };
    if (aggregation === undefined) return address;
    const { aggregators, bucketMs, alignmentMs, offsetMs, fillsEmpty } = aggregation;
    const codes = aggregators.reduceRight(
      (all, name) => (all << 4n) | BigInt(AGGREGATORS.indexOf(name) + 1),
      0n,
    );
    memory.wasm.seriesAggregate(address, codes, bucketMs, alignmentMs, offsetMs, fillsEmpty ? 1 : 0);
    return address;
  }

  #freeQuery(): void {
    if (this.#query !== undefined) this.store.memory.free(this.#query.address);
    this.#query = undefined;
  }
}

export const alignedCopyOf = (bytes: Uint8Array, from = 0, length = bytes.length): Uint8Array =>
  new Uint8Array(bytes.subarray(from, from + length));

function append(arena: Arena, bytes: Uint8Array): void {
  arena.reserve(bytes.length);
  arena.bytes.set(bytes, arena.end);
  arena.end += bytes.length;
}
