// JSON documents as a kind of the extended type (kinds/extended.ts), under RedisJSON's type name.
import { registerKind } from "../../kinds/extended";
import { RELOCATED, relocateBlock } from "../../kinds/relocation";
import { CBOR_VERSION, TEXT_VERSION, digestText, loadField, saveField } from "./stored";
import { checkDocument } from "./tree/check";
import { copyDocument } from "./tree/copy";
import { Document } from "./tree/document";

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
