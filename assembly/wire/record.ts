// Builds RESP commands in a growable buffer. The buffer is mainly used for the commands that are propagated
// to replicas and the AOF instead of the original request, and for the RESTORE commands that MIGRATE sends.
//
// A command that is propagated in rewritten form must reserve buffer space before it modifies any data, and
// must set the RECORDED bit in its return value.
import { STATE_RECORD_COUNT, STATE_RECORD_LENGTH, STATE_RECORD_PTR } from "../abi";
import { Bytes } from "../base/bytes";
import { allocBuffer, resizeBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";
import { render, width } from "../base/integers";
import { writeHead } from "./head";

const INITIAL_CAPACITY: u32 = 1024;
const MAX_RETAINED_CAPACITY: u32 = 65536;
/** Maximum RESP framing overhead in bytes of one command or one argument. */
export const RECORD_HEAD: u32 = 24;

let block: usize = 0;

abstract class At {
  @inline static end(): usize {
    return block + load<u32>(STATE_RECORD_LENGTH);
  }
  @inline static setEnd(at: usize): void {
    store<u32>(STATE_RECORD_LENGTH, <u32>(at - block));
  }
}

export abstract class Record {
  /** Empties the buffer, and frees it if it is larger than `keptBytes`. */
  static begin(keptBytes: u32 = MAX_RETAINED_CAPACITY): void {
    store<u32>(STATE_RECORD_LENGTH, 0);
    store<u32>(STATE_RECORD_COUNT, 0);
    if (block == 0 || sizeOf(block) <= keptBytes) return;
    free(block);
    block = 0;
  }
  /**
   * Reserves `length` more bytes, which must include RECORD_HEAD per command and per argument. Returns false
   * if out of memory.
   */
  static reserve(length: u32): bool {
    const written = load<u32>(STATE_RECORD_LENGTH);
    const need = max(written + length, INITIAL_CAPACITY);
    if (block != 0 && need <= sizeOf(block)) return true;
    const moved = block == 0 ? allocBuffer(need) : resizeBuffer(block, written, max(need, sizeOf(block) * 2));
    if (moved == 0) return false;
    block = moved;
    store<u32>(STATE_RECORD_PTR, <u32>moved);
    return true;
  }
  /** Starts a command with `argc` arguments, including the command name. */
  static request(argc: u32): void {
    store<u32>(STATE_RECORD_COUNT, load<u32>(STATE_RECORD_COUNT) + 1);
    At.setEnd(writeHead(At.end(), 0x2a, argc));
  }
  static bytes(ptr: usize, length: u32): void {
    const at = writeHead(At.end(), 0x24, length);
    Bytes.copy(at, ptr, length);
    store<u16>(at + length, 0x0a0d);
    At.setEnd(at + length + 2);
  }
  /**
   * Writes only the header of an argument of `length` bytes. The argument's bytes are not stored in this
   * buffer: the sender inserts them between the header and the CRLF that `close` writes.
   */
  static open(length: u32): void {
    At.setEnd(writeHead(At.end(), 0x24, length));
  }
  static close(): void {
    const at = At.end();
    store<u16>(at, 0x0a0d);
    At.setEnd(at + 2);
  }
  /**
   * Appends an argument of up to eight characters, packed into a u64 with the first character in the lowest
   * byte.
   */
  static word(text: u64): void {
    const length: u32 = 8 - <u32>(clz(text) >> 3);
    const at = writeHead(At.end(), 0x24, length);
    store<u64>(at, text);
    store<u16>(at + length, 0x0a0d);
    At.setEnd(at + length + 2);
  }
  /** Appends an ASCII string as an argument. */
  static text(word: string): void {
    const length = <u32>word.length;
    const at = writeHead(At.end(), 0x24, length);
    const from = changetype<usize>(word);
    for (let i: u32 = 0; i < length; i++) store<u8>(at + i, load<u8>(from + (i << 1)));
    store<u16>(at + length, 0x0a0d);
    At.setEnd(at + length + 2);
  }
  static integer(value: i64): void {
    const length = width(value);
    const at = writeHead(At.end(), 0x24, length);
    render(value, at);
    store<u16>(at + length, 0x0a0d);
    At.setEnd(at + length + 2);
  }
}
