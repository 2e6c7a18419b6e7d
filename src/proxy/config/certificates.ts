// Reloads the certificates of a pool, and reports when they expire.
import type { Log } from "../../io/serving/log.ts";
import { expiryFields } from "../../io/tls/expiry.ts";
import type { PoolSettings } from "./settings.ts";
import { describeTlsError } from "./tls-names.ts";
import type { LoadedTls, PoolTls } from "./tls.ts";

/** The sentinels may share the context of the shards. */
const contextsOf = ({ listenerTls, shardTls, sentinelTls }: PoolTls): readonly LoadedTls[] =>
  [...new Set([listenerTls, shardTls, sentinelTls])].filter((tls) => tls !== undefined);

/** The lists of warnings that have been logged. Each reload creates a new list. */
const logged = new WeakSet<readonly string[]>();

/** Established connections are not affected. */
export function reloadChangedCertificates(settings: PoolSettings, log: Log): void {
  for (const { group, context } of contextsOf(settings)) {
    const outcome = context.reloadIfChanged();
    if (!logged.has(context.warnings))
      for (const warning of context.warnings) log.warn(`Pool ${settings.name}, '${group}': ${warning}`);
    logged.add(context.warnings);
    if (outcome === undefined) continue;
    if (outcome.kind === "reloaded")
      log.notice(`Pool ${settings.name}: reloaded the '${group}' certificates`);
    else
      log.warn(
        `Pool ${settings.name}: certificate reload failed, keeping the previous certificates: ${describeTlsError(group, outcome.error)}`,
      );
  }
}

/** Returns the fields for INFO and the statistics. The listener's fields have the same names as on a server. */
export function poolExpiryFields(settings: PoolTls): (readonly [name: string, days: number])[] {
  return contextsOf(settings).flatMap(({ group, context }) =>
    expiryFields(context).map(
      ([name, days]) =>
        [group === "tls" ? name : name.replace("server", "client").replace("tls", group), days] as const,
    ),
  );
}
