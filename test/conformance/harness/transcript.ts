// Sends raw bytes, which need not be valid RESP, and records the server's response and whether the server
// closed the connection. The input is normally followed by a final ECHO, whose reply marks the end of the
// response.
import { Client } from "../../support/client.ts";
import { printable } from "../../support/resp.ts";

/** Any server that listens on a port. */
export interface Listening {
  readonly port: number;
}

export interface Transcript {
  readonly bytes: Buffer;
  readonly closed: boolean;
}

/** Timeout for a server that neither replies nor closes the connection. */
const SILENCE_MS = 10_000;

export interface TranscribeOptions {
  /**
   * True if the input ends in the middle of a request, so that the final ECHO would become part of that
   * request. The client then half-closes the connection instead of sending the ECHO, and records everything
   * until the server closes the connection.
   */
  readonly openEnded?: boolean;
  /** Requests to send between the input and the final ECHO, if the server would otherwise reject the ECHO. */
  readonly beforeEcho?: string;
}

/**
 * Returns the server's whole response to `bytes`. The input is followed by an ECHO of a unique marker: if the
 * marker comes back, the connection has survived the input.
 */
export async function transcribe(
  server: Listening,
  bytes: Uint8Array,
  options: TranscribeOptions = {},
): Promise<Transcript> {
  const client = await Client.open(server.port);
  try {
    if (options.openEnded === true) {
      client.write(bytes);
      client.finish();
      return { bytes: await client.untilClosed(SILENCE_MS), closed: true };
    }
    const word = `end-${Math.random().toString(36).slice(2)}`;
    // Use a single write. Data that arrives after the server has closed the socket causes a reset, which can
    // discard the last reply.
    const end = `${options.beforeEcho ?? ""}*2\r\n$4\r\nECHO\r\n$${word.length}\r\n${word}\r\n`;
    client.write(Buffer.concat([bytes, Buffer.from(end)]));
    const echo = Buffer.from(`$${word.length}\r\n${word}\r\n`);
    const endAtMs = performance.now() + SILENCE_MS;
    while (!client.isClosed && !client.received.includes(echo)) {
      if (performance.now() > endAtMs)
        throw new Error(
          `the server neither replied nor closed the connection; received so far: "${printable(client.received)}"`,
        );
      await Bun.sleep(1);
    }
    const all = client.received;
    const at = all.indexOf(echo);
    return at < 0 ? { bytes: all, closed: true } : { bytes: all.subarray(0, at), closed: false };
  } finally {
    client.close();
  }
}

export function showTranscript({ bytes, closed }: Transcript): string {
  return `"${printable(bytes, 2000)}" ${closed ? "and closed" : "and open"}`;
}
