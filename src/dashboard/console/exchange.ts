// Sends one console command over a connection of its own. Closing that connection ends a blocked command, and
// stops the transfer of a huge reply.
import { byteText } from "../../base/byte-text.ts";
import { RespClient, type Target } from "../../client/resp-client.ts";
import { after } from "../../io/clock.ts";
import type { Part } from "../../resp/encode.ts";
import { withoutArguments } from "../../resp/errors.ts";

export interface Exchange {
  readonly request: readonly Part[];
  readonly database: number;
  /** Requests that precede the request. Their replies are ignored. */
  readonly prefixes: readonly (readonly Part[])[];
  readonly maxReplyBytes: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Resolves to the first `maxReplyBytes` of the encoded reply, as a byte string. If the database cannot be selected,
 * resolves to that error without sending the request. Rejects with an Error if there is no reply.
 */
export function exchange(target: Target, options: Exchange): Promise<string> {
  const { request, database, prefixes, maxReplyBytes, timeoutMs, signal } = options;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const finish = (outcome: string | Error): void => {
      timer.stop();
      signal.removeEventListener("abort", cancel);
      client.close();
      if (outcome instanceof Error) reject(outcome);
      else resolve(outcome);
    };
    const cancel = (): void => finish(new Error("cancelled"));
    const timer = after(timeoutMs, () =>
      finish(new Error(`no reply within ${timeoutMs / 1000} s; the command may still take effect`)),
    );
    const client: RespClient<Uint8Array> = new RespClient(target, {
      read: (reader) => reader.nextStart(maxReplyBytes),
      connectTimeoutMs: timeoutMs,
      closed: ({ reason }) => finish(new Error(withoutArguments(reason))),
    });
    signal.addEventListener("abort", cancel);

    const send = (): void => {
      for (const prefix of prefixes) client.ask(prefix, () => {});
      client.ask(request, (reply) => finish(byteText(reply)));
    };
    if (database === 0) send();
    else
      client.ask(["SELECT", database], (reply) =>
        byteText(reply) === "+OK\r\n" ? send() : finish(byteText(reply)),
      );
  });
}
