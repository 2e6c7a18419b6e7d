// JSON documents as a kind of the extended type (kinds/extended.ts), under RedisJSON's type name.
import { registerKind } from "../../kinds/extended";
import { RELOCATED, relocateBlock } from "../../kinds/relocation";
import { CBOR_VERSION, TEXT_VERSION, digestText, loadField, saveField } from "./stored";
import { checkDocument } from "./tree/check";
import { copyDocument } from "./tree/copy";
import { Document } from "./tree/document";

const CACHE_LINE_BYTES: u32 = 64;
const PREFETCHED_BYTES: u32 = 1536;

@unmanaged
export class JsonValue extends Document {
  blocks(): u32 {
    return 1;
  }

  release(_budget: u32): bool {
    this.close();
    return true;
  }

  copy(to: JsonValue): bool {
    return copyDocument(to, this);
  }

  bytes(_samples: u32): f64 {
    return this.capacity;
  }

  relocate(_from: u32): u32 {
    relocateBlock(changetype<usize>(this) + offsetof<Document>("block"));
    return RELOCATED;
  }

  /** Reads all of a small document. Of a larger one, reads the root cell, and the end, which has the root's node. */
  prefetch(): u32 {
    if (this.block == 0) return 0;
    let sink = this.root() ^ load<u8>(this.block + this.usedBytes - 1);
    const end = this.usedBytes <= PREFETCHED_BYTES ? this.usedBytes : 0;
    for (let at = CACHE_LINE_BYTES; at < end; at += CACHE_LINE_BYTES) sink ^= load<u8>(this.block + at);
    return sink;
  }

  digest(digest: usize): void {
    digestText(this, digest);
  }

  check(): void {
    checkDocument(this);
  }

  save(_cursor: usize): void {
    saveField(this);
  }

  load(_cursor: usize): i32 {
    return loadField(this);
  }
}

export const JSON_KIND = registerKind<JsonValue>("ReJSON-RL", "raw", TEXT_VERSION, CBOR_VERSION);
