// Registers the time series as a kind of the extended type (kinds/extended.ts).
import { EVENT_STREAM_REMOVED, TYPE_EXTENDED } from "../../abi";
import { mix } from "../../base/digest";
import { free, sizeOf } from "../../heap/heap";
import { ExtendedKind, registerKind } from "../../kinds/extended";
import { DefragBudget, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { Field } from "../../rdb/module/field";
import { Block } from "./block";
import { Chunk, ROOM_BYTES, SAMPLE_BYTES } from "./chunk";
import { Cursor, RDB_VERSION, Section, Setting } from "./form";
import { Head } from "./head";
import { UndoLog } from "./undolog";
import { relink, signalLinkedKey } from "./links";
import { loadField } from "./load";
import { Reader } from "./reader";
import { Samples } from "./samples";
import { saveField } from "./save";
import { Rule, Series } from "./series";

const DIGEST_CURSOR: usize = memory.data(offsetof<Cursor>(), 4);
const DIGEST_NUMBER: usize = memory.data(8, 8);

/** The head between `prepareKey` and `settleKey`. */
let preparedHead: Head | null = null;

@unmanaged
export class SeriesValue extends Series {
  /** False while the loader builds the value. */
  @inline private hasSamples(): bool {
    return changetype<usize>(this.samples) != 0;
  }

  @inline private hasHead(): bool {
    return changetype<usize>(this.head) != 0;
  }

  blocks(): u32 {
    return this.hasSamples() ? this.samples.length : 0;
  }

  release(budget: u32): bool {
    if (this.hasSamples() && !this.samples.releaseChunks(budget)) return false;
    if (this.hasHead()) this.head.free();
    if (this.draft != 0) free(this.draft);
    this.dropLinks();
    return true;
  }

  /** The copy has no rules and no source, as in Redis. */
  copy(to: SeriesValue): bool {
    const settings = offsetof<Series>("ignoredTime");
    memory.copy(
      changetype<usize>(to) + settings,
      changetype<usize>(this) + settings,
      offsetof<Series>() - settings,
    );
    const head = this.head.withKey(0, 0);
    if (head == null) return false;
    to.head = head;
    const samples = this.samples;
    to.samples = changetype<Samples>(Block.create(Samples.bytesFor(samples.length)));
    if (!to.hasSamples()) return false;
    to.samples.retention = samples.retention;
    for (let index: u32 = 0; index < samples.length; index++) {
      const bytes = sizeOf(samples.chunk(index).address());
      const block = Block.create(bytes);
      if (block == 0) return false;
      samples.chunk(index).copyTo(block, bytes);
      to.samples.push(changetype<Chunk>(block));
    }
    return true;
  }

  prepareKey(key: usize, length: u32): bool {
    if (this.head.key().is(key, length)) return true;
    preparedHead = this.head.withKey(key, length);
    return preparedHead != null && relink(this, preparedHead!);
  }

  settleKey(isDone: bool): void {
    UndoLog.end(isDone);
    const head = preparedHead;
    preparedHead = null;
    if (head == null) return;
    (isDone ? this.head : head).free();
    if (isDone) this.head = head;
  }

  signalLinkedKeys(): void {
    if (this.source != null) signalLinkedKey(this.source!.key());
    for (let rule = this.rules; rule != null; rule = rule!.next) signalLinkedKey(rule.key());
  }

  bytes(sampleCount: u32): f64 {
    const samples = this.samples;
    let bytes = <f64>sizeOf(changetype<usize>(this.head)) + sizeOf(samples.address());
    if (this.source != null) bytes += sizeOf(this.source!.address());
    for (let rule = this.rules; rule != null; rule = rule!.next) bytes += sizeOf(rule.address());
    const measured = sampleCount == 0 ? samples.length : min(sampleCount, samples.length);
    let chunkBytes: f64 = 0;
    for (let index: u32 = 0; index < measured; index++) chunkBytes += sizeOf(samples.chunk(index).address());
    return measured == 0 ? bytes : bytes + (chunkBytes * samples.length) / measured;
  }

  /** A block that a query shares stays where it is. */
  relocate(from: u32): u32 {
    if (this.draft != 0 || !this.hasSamples()) return RELOCATED;
    const record = changetype<usize>(this);
    if (from == 0) {
      this.head = this.head.relocate();
      relocateBlock(record + offsetof<Series>("source"));
      for (let cell = this.rulesCell(); load<usize>(cell) != 0; cell = load<Rule>(cell).nextCell())
        relocateBlock(cell);
      if (!this.samples.isShared()) relocateBlock(record + offsetof<Series>("samples"));
    }
    const samples = this.samples;
    for (let index = from; index < samples.length && !samples.isShared(); index++) {
      if (!samples.chunk(index).isShared()) relocateBlock(samples.cell(index));
      if (DefragBudget.left <= 0) return index + 1;
    }
    return RELOCATED;
  }

  /** Covers the RDB form without the key, and the samples instead of their chunks. */
  digest(digest: usize): void {
    const cursor = changetype<Cursor>(DIGEST_CURSOR);
    memory.fill(DIGEST_CURSOR, 0, offsetof<Cursor>());
    cursor.field = Setting.Retention;
    while (cursor.section != Section.Chunks) {
      saveField(this, cursor);
      store<u64>(DIGEST_NUMBER, Field.isDouble() ? reinterpret<u64>(Field.double) : Field.integer);
      if (Field.isText()) mix(digest, Field.text, Field.textLength);
      else mix(digest, DIGEST_NUMBER, 8);
    }
    const reader = Reader.shared();
    for (let index: u32 = 0; index < this.samples.length; index++) {
      reader.open(this.samples.chunk(index));
      for (let count = reader.read(); count > 0; count = reader.read())
        for (let i: u32 = 0; i < count; i++) mix(digest, changetype<usize>(reader.sample(i)), SAMPLE_BYTES);
    }
  }

  check(): void {
    const samples = this.samples;
    let count: u64 = 0;
    for (let index: u32 = 0; index < samples.length; index++) {
      const chunk = samples.chunk(index);
      assert(
        chunk.references > 0 && chunk.count > 0 && chunk.numbers <= chunk.count,
        "a chunk has invalid counts",
      );
      assert(
        chunk.neededBytes() - ROOM_BYTES + 9 <= sizeOf(chunk.address()),
        "a chunk extends beyond its block",
      );
      assert(chunk.firstTime <= chunk.lastTime, "a chunk ends before it starts");
      assert(
        index == 0 || samples.chunk(index - 1).lastTime < chunk.firstTime,
        "the chunks of a series overlap",
      );
      count += chunk.count;
    }
    assert(count == samples.count, "a series' count differs from its chunks");
    assert(
      Samples.bytesFor(samples.first + samples.length) <= sizeOf(samples.address()),
      "a series has too many chunks",
    );
  }

  save(cursor: usize): void {
    saveField(this, changetype<Cursor>(cursor));
  }

  load(cursor: usize): i32 {
    return loadField(this, changetype<Cursor>(cursor));
  }
}

function register(): ExtendedKind {
  const kind = registerKind<SeriesValue>("TSDB-TYPE", "raw", RDB_VERSION);
  // The code of a ready event is EVENT_READY plus the type, and must stay below the next code.
  if (TYPE_EXTENDED + kind.index >= EVENT_STREAM_REMOVED) unreachable();
  kind.isAwaited = true;
  Series.kindIndex = kind.index;
  return kind;
}

export const SERIES = register();
