// Reports when the certificates of a TLS context expire.
import type { TlsContext } from "./context.ts";
import { systemTimeMs } from "./system-time.ts";

const DAY_MS = 86_400_000;

/** Returns the whole days until a time, which are negative once the time has passed. */
export const daysUntil = (atMs: number): number => Math.floor((atMs - systemTimeMs()) / DAY_MS);

/** Returns an INFO field for each configured certificate: the whole days left, negative once it has expired. */
export function expiryFields(context: TlsContext | undefined): (readonly [name: string, days: number])[] {
  const { serverAtMs: server, clientAtMs: client, caAtMs: ca } = context?.expiry ?? {};
  return Object.entries({ server, client, ca }).flatMap(([role, atMs]) =>
    atMs === undefined ? [] : [[`tls_${role}_cert_expires_in_days`, daysUntil(atMs)] as const],
  );
}
