// Reads accepted sockets into one shared buffer under Node. By default, node:net allocates a buffer for every
// read. V8 starts a full garbage collection after every 64 MB of such buffers, which costs several times more
// than receiving the bytes.
import type { Socket } from "node:net";
import { copyBytes } from "../../base/copies.ts";
import { canUseTrick } from "../runtime-tricks.ts";
import { builtin } from "../runtime.ts";
import type { BorrowedInput } from "./transport.ts";

/** The largest read. */
const READ_BYTES = 262_144;

class SharedInput implements BorrowedInput {
  readonly bytes = new Uint8Array(READ_BYTES);
  #from = 0;
  #to = 0;

  get length(): number {
    return this.#to - this.#from;
  }

  /** Called when Node has read `length` bytes to the start of the buffer. */
  reset(length: number): void {
    this.#from = 0;
    this.#to = length;
  }

  readInto(bytes: Uint8Array, at: number, length: number): number {
    const count = Math.min(length, this.length);
    copyBytes(this.bytes, this.#from, this.#from + count, bytes, at);
    this.#from += count;
    return count;
  }

  read(): Uint8Array {
    const chunk = new Uint8Array(this.bytes.subarray(this.#from, this.#to));
    this.#from = this.#to;
    return chunk;
  }
}

const input = new SharedInput();

/** The keys of the internal fields in which a socket keeps its `onread` option. */
interface OnreadKeys {
  readonly buffer: symbol | undefined;
  readonly callback: symbol | undefined;
}

let onreadKeys: OnreadKeys | undefined;

/** Passes the option to an unconnected socket, and looks for its values. */
function findOnreadKeys(): OnreadKeys {
  const onread = { buffer: input.bytes, callback: (): boolean => true };
  const socket = new (builtin("node:net").Socket)({ onread });
  const keyOf = (value: unknown): symbol | undefined =>
    Object.getOwnPropertySymbols(socket).find((key) => Reflect.get(socket, key) === value);
  return { buffer: keyOf(onread.buffer), callback: keyOf(onread.callback) };
}

/**
 * Makes a new socket pass the shared buffer to `onInput`. The socket still emits `data` events for the input that
 * `onInput` leaves, and for input that must wait in the stream.
 *
 * `net.createServer` has no `onread` option, so this function does what the option does in a socket's constructor.
 * It does nothing if Node's internals differ, or on a system where it is untested.
 */
export function useSharedReadBuffer(socket: Socket, onInput: (input: BorrowedInput) => void): void {
  if (!canUseTrick("sharedReadBuffer") || process.platform === "win32") return;
  const { buffer, callback } = (onreadKeys ??= findOnreadKeys());
  const handle = Reflect.get(socket, "_handle") as { useUserBuffer?(bytes: Uint8Array): void } | null;
  if (buffer === undefined || callback === undefined || handle?.useUserBuffer === undefined) return;
  /** Returns false to stop reading until the stream has room. */
  const onRead = (length: number): boolean => {
    input.reset(length);
    if (socket.readableFlowing === true && socket.readableLength === 0) {
      onInput(input);
      // `probeEof` may have moved later input into the stream meanwhile.
      if (input.length > 0 && socket.readableLength > 0) socket.unshift(input.read());
    }
    return input.length === 0 || socket.destroyed || socket.push(input.read());
  };
  Reflect.set(socket, buffer, input.bytes);
  Reflect.set(socket, callback, onRead);
  handle.useUserBuffer(input.bytes);
}
