// A track supplies the requests of a connection. Connections that share a track take turns at its requests.
import { encodeRequest } from "../../test/support/resp.ts";
import type { Sockets } from "./sockets.ts";

/** A generator replaces this text in a request with a random number of the same length. */
export const RANDOM = "__rand_int__";

const ZERO = 48;

export interface Track {
  /** A request can consist of several commands, such as a transaction. */
  readonly commandsPerRequest: number;
  /** Writes up to `count` requests at once. Returns their number, or 0 if the track has ended. */
  send(sockets: Sockets, connection: number, count: number): number;
}

/** Encoded requests, back to back. Request `i` is at [offsets[i], offsets[i + 1]). */
export interface Recording {
  readonly bytes: Buffer;
  readonly offsets: Uint32Array;
  /** The index of the request that follows the last one. Default: 0. */
  readonly loopStart?: number;
  /** Default: 1. */
  readonly commandsPerRequest?: number;
}

export function record(requests: readonly Uint8Array[]): Recording {
  const offsets = new Uint32Array(requests.length + 1);
  for (const [i, { length }] of requests.entries()) offsets[i + 1] = offsets[i]! + length;
  return { bytes: Buffer.concat(requests), offsets };
}

/** Repeats a recording endlessly. A pipeline does not extend beyond the recording's last request. */
export function recordedTrack({ bytes, offsets, loopStart = 0, commandsPerRequest = 1 }: Recording): Track {
  const end = offsets.length - 1;
  let next = 0;
  return {
    commandsPerRequest,
    send(sockets, connection, count) {
      const sent = Math.min(count, end - next);
      sockets.write(connection, bytes, offsets[next], offsets[next + sent]);
      next = next + sent === end ? loopStart : next + sent;
      return sent;
    },
  };
}

/**
 * Repeats one request, in pipelines of up to `pipeline`. The commands of a request share one random number below
 * `range`, so they can address the same key.
 * @param padding the character before the first digit of the number
 */
export function randomTrack(
  commands: readonly (readonly string[])[],
  { pipeline, range }: { readonly pipeline: number; readonly range: number },
  padding = "0",
): Track {
  const request = Buffer.concat(commands.map(encodeRequest));
  const bytes = Buffer.alloc(request.length * pipeline, request);
  const offsets = Array.from(
    request.toString("latin1").matchAll(new RegExp(RANDOM, "g")),
    ({ index }) => index,
  );
  const paddingByte = padding.charCodeAt(0);
  return {
    commandsPerRequest: commands.length,
    send(sockets, connection, count) {
      for (let start = 0; start < count * request.length; start += request.length) {
        let rest = Math.floor(Math.random() * range);
        for (let digit = RANDOM.length - 1; digit >= 0; digit--, rest = Math.floor(rest / 10)) {
          const byte = rest > 0 || digit === RANDOM.length - 1 ? ZERO + (rest % 10) : paddingByte;
          for (let i = 0; i < offsets.length; i++) bytes[start + offsets[i]! + digit] = byte;
        }
      }
      sockets.write(connection, bytes, 0, count * request.length);
      return count;
    },
  };
}
