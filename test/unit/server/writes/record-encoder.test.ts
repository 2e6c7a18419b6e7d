// Compares the encoder of log records with `encodeRequest`, below and above the size of its shared buffer.
import { expect, test } from "bun:test";
import { STATE_ARGC } from "../../../../assembly/abi.ts";
import { Args } from "../../../../src/engine/args.ts";
import { Memory } from "../../../../src/engine/memory.ts";
import { RequestArena } from "../../../../src/engine/request-memory.ts";
import { encodeRequest } from "../../../../src/resp/encode.ts";
import { RecordEncoder } from "../../../../src/server/writes/record-encoder.ts";

test("arguments, slices, bytes and text are encoded at every length", () => {
  const memory = new Memory({ seed: [1, 2, 3, 4] });
  const requests = new RequestArena(memory);
  const encoder = new RecordEncoder(new Args(memory));
  for (let length = 0; length < 600; length++) {
    const bytes = Uint8Array.from({ length }, (_, i) => i + length);
    const slice = { ptr: requests.ptr, length };
    memory.bytes.set(bytes, slice.ptr);
    memory.u32.set([slice.ptr, length, slice.ptr, 0], requests.argv);
    memory.setU32(STATE_ARGC, 2);
    expect(encoder.encodeArguments()).toEqual(encodeRequest([bytes, ""]));
    for (const text of ["SET", "é€"])
      expect(encoder.encodeParts([text, slice, bytes])).toEqual(encodeRequest([text, bytes, bytes]));
  }
});
