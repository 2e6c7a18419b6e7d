// A pool of buffers in which the proxy assembles requests and replies. Allocating a new buffer would cost
// more than filling it.
import { GrowingBytes } from "../resp/growing-bytes.ts";

const rooms: GrowingBytes[] = [];
const ROOM_BYTES = 32_768;
const MOST_ROOMS = 256;

export function takeRoom(): GrowingBytes {
  return rooms.pop() ?? new GrowingBytes(ROOM_BYTES);
}

/**
 * Returns a buffer to the pool. A buffer that has grown is discarded, because large buffers are rarely
 * needed.
 */
export function returnRoom(room: GrowingBytes): void {
  room.end = 0;
  if (room.bytes.length === ROOM_BYTES && rooms.length < MOST_ROOMS) rooms.push(room);
}
