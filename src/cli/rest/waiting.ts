// Lets `slotmesh rest` start before its servers, as it may under a service manager.
import { addressText, connectTo } from "../../client/address.ts";
import { QUERY_TIMEOUT_MS } from "../../http/rest/discovery.ts";
import type { RestBackend } from "../../http/rest/options.ts";
import { pause, processMs } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import type { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { TlsError } from "../../io/tls/errors.ts";

const MAX_WAIT_SECONDS = 60;
const RETRY_MS = 250;
/** A server is loading its data, or the sentinels or the seeds answer but no master does yet. */
const IS_STARTING = /: LOADING |cannot log in as .*Connection refused$/;

/** Calls `start` once a server accepts connections. Rejects with a StartError if none does in time. */
export async function whenReachable<T>(backend: RestBackend, log: Log, start: () => Promise<T>): Promise<T> {
  const endMs = processMs() + MAX_WAIT_SECONDS * 1000;
  for (let logged: string | undefined; ; await pause(RETRY_MS)) {
    let reason = await whyUnreachable(backend);
    try {
      if (reason === undefined) return await start();
    } catch (error) {
      if (!IS_STARTING.test(reasonOf(error))) throw error;
      reason = reasonOf(error);
    }
    if (processMs() >= endMs) throw new StartError(reason);
    if (reason !== logged) log.notice(`Waiting up to ${MAX_WAIT_SECONDS} s for a server: ${reason}`);
    logged = reason;
  }
}

/** Waiting does not fix a failed TLS handshake, so that server counts as reachable. */
async function whyUnreachable({ addresses, tls, tlsServerName }: RestBackend): Promise<string | undefined> {
  const reasons: string[] = [];
  for (const address of addresses) {
    try {
      const client = await connectTo({ ...address, tls, tlsServerName }, QUERY_TIMEOUT_MS);
      client.close();
      return undefined;
    } catch (error) {
      if (error instanceof TlsError) return undefined;
      reasons.push(`cannot use ${addressText(address)}: ${reasonOf(error)}`);
    }
  }
  return reasons.join("; ");
}
