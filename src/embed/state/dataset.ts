// The keys of a snapshot, as RDB entries in memory. The entries are in slot order, so the keys of any slot range are
// contiguous, and a restore can divide them among other masters without parsing them. A pinned database
// counts as the contents of its slot.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { RDB_VERSION } from "../../../assembly/rdb/format.ts";
import { slotsIn } from "../../base/slot-bitmap.ts";
import type { Rdb } from "../../engine/rdb.ts";
import { codecOf } from "../../rdb/keyspace-sink.ts";
import { RdbReader } from "../../rdb/reader.ts";
import type { RdbSink } from "../../rdb/sink.ts";
import type { SlotSource, SnapshotSource } from "../../rdb/snapshot.ts";
import { stagingName } from "../../rdb/staging-databases.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import { GrowingBytes } from "../../resp/growing-bytes.ts";
import type { SlotRange } from "../api.ts";
import type { EmbeddedShard } from "./topology.ts";

/** The engine loads chunks of this size on its fast path. */
const CHUNK_BYTES = 131_072;
const NO_SIZE_HINT = { keys: 0, expires: 0 };

interface Entries {
  readonly bytes: Uint8Array;
  /** The offset of each slot's first entry, followed by the end of the last slot. */
  readonly offsets: Float64Array;
}

export class Dataset {
  readonly #version: number;
  readonly #databases = new Map<number, Entries>();

  /** Copies the keys of the shards' slots, in one step. */
  constructor(shards: readonly EmbeddedShard[]) {
    const owners = Array.from<SnapshotSource | undefined>({ length: SLOT_COUNT });
    const pinnedSlots = new Map<number, number | undefined>();
    let version: number = RDB_VERSION;
    for (const { master, slots } of shards) {
      const { snapshots } = master.running.layers.persistence;
      for (const slot of slotsIn(slots)) owners[slot] = snapshots.source;
      for (const database of snapshots.source.databases())
        pinnedSlots.set(database, master.running.keys.pinned.slotOf(database));
      version = Math.max(version, snapshots.oldestVersion("redis"));
    }
    this.#version = version;
    for (const [database, slot] of pinnedSlots) {
      if (stagingName(database) !== undefined) continue;
      // The engine stores a pinned database in the hash slots of its keys.
      const entries = this.#copy(slot === undefined ? owners : owners.map(() => owners[slot]), database);
      if (slot !== undefined) entries.offsets.fill(0).fill(entries.bytes.length, slot + 1);
      this.#databases.set(database, entries);
    }
  }

  get highestDatabase(): number {
    return Math.max(0, ...this.#databases.keys());
  }

  hasKeysIn(slot: number): boolean {
    for (const { offsets } of this.#databases.values()) if (offsets[slot + 1]! > offsets[slot]!) return true;
    return false;
  }

  /** Passes the keys of these slots to the sink. Throws like the sink. */
  readInto(sink: RdbSink, rdb: Rdb, slots: readonly SlotRange[]): void {
    const reader = new RdbReader(sink, codecOf(rdb), false);
    const writer = new RdbWriter(undefined, (bytes) => reader.feed(bytes), this.#version);
    try {
      writer.head({ createdAtMs: 0, usedMemory: 0, aofBase: false });
      for (const [database, { bytes, offsets }] of this.#databases) {
        for (const { start, end } of slots) {
          const entries = bytes.subarray(offsets[start], offsets[end + 1]);
          for (let at = 0; at < entries.length; at += CHUNK_BYTES)
            writer.entries(database, NO_SIZE_HINT, entries.subarray(at, at + CHUNK_BYTES));
        }
      }
      writer.end();
      reader.finish();
    } finally {
      reader.abandon();
    }
  }

  /** @param owners the keyspace that contains each slot */
  #copy(owners: readonly (SnapshotSource | undefined)[], database: number): Entries {
    const out = new GrowingBytes();
    const offsets = new Float64Array(SLOT_COUNT + 1);
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const source = owners[slot]?.begin(database, slot, this.#version);
      if (source !== undefined) copySlot(source, out);
      offsets[slot + 1] = out.end;
    }
    return { bytes: out.bytes.slice(0, out.end), offsets };
  }
}

function copySlot(source: SlotSource, out: GrowingBytes): void {
  try {
    while (!source.isComplete) {
      const bytes = source.step();
      out.reserve(bytes.length);
      out.bytes.set(bytes, out.end);
      out.end += bytes.length;
    }
  } finally {
    source.close();
  }
}
