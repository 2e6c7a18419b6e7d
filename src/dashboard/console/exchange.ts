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
export async function exchange(target: Target, options: Exchange): Promise<string> {
  const { request, database, prefixes, maxReplyBytes, timeoutMs, signal } = options;
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
  const client: RespClient<Uint8Array> = new RespClient(target, {
    read: (reader) => reader.nextStart(maxReplyBytes),
    connectTimeoutMs: timeoutMs,
    closed: ({ reason }) => reject(new Error(withoutArguments(reason))),
  });
  const send = (): void => {
    for (const prefix of prefixes) client.ask(prefix, () => {});
    client.ask(request, (reply) => {
      resolve(reply.slice());
      client.close(); // the rest of a long reply is not another reply
    });
  };
  if (database === 0) send();
  else client.ask(["SELECT", database], (reply) => (byteText(reply) === "+OK\r\n" ? send() : resolve(reply)));
  return await untilReply(promise, options).finally(() => client.close());
}

/** Resolves to the reply as a byte string. Rejects with an Error after the timeout, or if the caller cancels. */
export async function untilReply(
  reply: Promise<Uint8Array>,
  { timeoutMs, signal }: Exchange,
): Promise<string> {
  const { promise: interrupted, reject } = Promise.withResolvers<never>();
  const timer = after(timeoutMs, () =>
    reject(new Error(`no reply within ${timeoutMs / 1000} s; the command may still take effect`)),
  );
  const cancel = (): void => reject(new Error("cancelled"));
  signal.addEventListener("abort", cancel);
  try {
    return byteText(await Promise.race([reply, interrupted]));
  } finally {
    timer.stop();
    signal.removeEventListener("abort", cancel);
  }
}
