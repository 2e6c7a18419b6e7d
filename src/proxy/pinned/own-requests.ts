// The requests that the proxy sends on a client's link for its own purposes.
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ShardLink } from "../upstream/link.ts";
import { errorText, isError, ReplyCollector } from "../upstream/reply-collector.ts";

export const PING = encodeRequest(["PING"]);
/** Only the owner of the database replies without an error. */
export const OWNER_PROBE: readonly Part[] = ["DBSIZE"];

/**
 * Resolves to the reply, or rejects with a ReplyError.
 * @param onSuccess called before the link reads its next frame
 */
export function runOn(link: ShardLink, words: readonly Part[], onSuccess?: () => void): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const receiver = new ReplyCollector((reply) => {
      if (isError(reply)) return reject(new ReplyError(errorText(reply)));
      onSuccess?.();
      resolve(reply);
    });
    link.send(receiver, encodeRequest(words));
  });
}

/** Resolves after any reply. Rejects with a ReplyError if the connection fails. */
export function ping(link: ShardLink): Promise<void> {
  link.isBlocking = false;
  return new Promise((resolve, reject) => link.send({ take: () => resolve(), fail: reject }, PING));
}
