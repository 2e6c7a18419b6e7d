// Decodes raw cluster bus bytes into messages, for tests.
import type { FrameDecoder } from "../../../src/cluster/bus/frames.ts";
import type { BusMessage } from "../../../src/cluster/bus/message.ts";

/**
 * Feeds a chunk to the decoder. Returns the messages that are now complete, and an error text if a frame is
 * malformed.
 */
export function feed(
  decoder: FrameDecoder,
  chunk: Uint8Array,
): { readonly messages: readonly BusMessage[]; readonly malformed?: string } {
  const messages: BusMessage[] = [];
  decoder.add(chunk);
  for (let next = decoder.next(); next !== undefined; next = decoder.next()) {
    if ("malformed" in next) return { messages, malformed: next.malformed };
    messages.push(next);
  }
  return { messages };
}
