// Sends a blocking request and waits until the server has blocked the client.
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type Argument, encodeRequest } from "../../support/resp.ts";

/** The null reply that a blocked client receives when its timeout expires. */
const TIMEOUT_REPLY = /^(?:\*-1|\$-1|_)\r\n/;

/**
 * Sends requests in one write, the first of which blocks, and returns once the client is blocked. A timeout
 * reply also counts: on a busy machine, a short timeout may expire before the client is seen to be blocked.
 * @param listed returns the client's line in CLIENT LIST
 */
export async function sendBlocking(
  client: Client,
  requests: readonly (readonly Argument[])[],
  listed: () => Promise<string>,
): Promise<void> {
  const before = client.received.length;
  client.write(Buffer.concat(requests.map(encodeRequest)));
  const isBlocked = async (): Promise<boolean> =>
    / flags=\S*b/.test(await listed()) || TIMEOUT_REPLY.test(client.received.toString("latin1", before));
  await eventually(isBlocked, "the client is blocked");
}
