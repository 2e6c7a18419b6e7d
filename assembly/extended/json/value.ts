// JSON documents as a kind of the extended type (kinds/extended.ts), under RedisJSON's type name.
import { registerKind } from "../../kinds/extended";
import { RELOCATED, relocateBlock } from "../../kinds/relocation";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { copyDocument } from "./tree/copy";
import { Document } from "./tree/document";
import { Measure } from "./tree/measure";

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

  digest(_digest: usize): void {
    unreachable();
  }

  check(): void {
    assert(this.textBytes == Measure.of(this, this.root()).textBytes, "a document's text length is wrong");
  }

  save(_cursor: usize): void {
    unreachable();
  }

  load(_cursor: usize): i32 {
    return RDB_PAYLOAD_DAMAGED;
  }
}

/** Version 3 is JSON text. Version 4, which is only loaded, is CBOR. */
export const JSON_KIND = registerKind<JsonValue>("ReJSON-RL", "raw", 3, 4);
