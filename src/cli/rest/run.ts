// Implements `slotmesh rest`: serves Upstash's HTTP API in front of running servers until Ctrl-C. Standard output
// has only the clients' settings, so that it can be redirected to an `.env` file.
import { connectionHint, describeMargin } from "../../admin/text/connection-hints.ts";
import { count } from "../../base/numbers.ts";
import type { LogLevel } from "../../cluster/events.ts";
import type { RestBackend, RestServerOptions } from "../../http/rest/options.ts";
import { every, nowMs, Sequence } from "../../io/clock.ts";
import { DiskError, pathAndReasonOf, refuseSpecialFile } from "../../io/disk.ts";
import { enablePoller } from "../../io/poller/process-poller.ts";
import { exit, onSignal, print, printError, printWarning } from "../../io/process.ts";
import { isLoopbackBind } from "../../io/serving/addresses.ts";
import { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { TlsContext } from "../../io/tls/context.ts";
import { limitClients } from "../../proxy/run.ts";
import { Flags } from "../command-line/flags.ts";
import { environmentLines } from "./endpoint.ts";
import { readBackend, readServerOptions } from "./options.ts";
import { RestService } from "./service.ts";
import { readTokenFile, readTokens, type TokenEntry } from "./tokens.ts";
import { whenReachable } from "./waiting.ts";

const CERTIFICATE_POLL_INTERVAL_MS = 1000;

class StandardErrorLog extends Log {
  override write(level: LogLevel, text: string): void {
    if (level === "notice" || level === "warning") printError(this.formatLine(level, text));
  }
}

/** @param args the arguments after `rest`, as byte strings (one character per byte) */
export async function runRest(args: readonly string[]): Promise<void> {
  const flags = new Flags("rest", args);
  const log = new StandardErrorLog(undefined, nowMs);
  const backend = readBackend(flags);
  const options = { ...readServerOptions(flags), log };
  const file = flags.text("token-file");
  const restricted = (entries: readonly TokenEntry[]): readonly TokenEntry[] =>
    flags.has("read-only") ? entries.map((entry) => ({ ...entry, isReadOnly: true })) : entries;
  const margin = describeMargin(backend.sentinel?.password);
  if (margin !== undefined)
    printWarning(`SLOTMESH_SENTINEL_AUTH ${margin}, which counts as a part of the password`);
  limitClients();
  enablePoller();
  const entries = restricted(readTokens(file));
  let stop = (): Promise<void> => Promise.resolve();
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    onSignal(signal, () => void stop().then(() => exit(0)));
  const service = await whenReachable(backend, log, () => RestService.start(backend, options, entries)).catch(
    (error: unknown) => Promise.reject(withHint(error, backend)),
  );
  stop = () => service.stop();

  const reloadCertificates = (): void => {
    for (const context of [options.tls?.context, backend.tls]) reloadCertificate(context, log);
  };
  every(CERTIFICATE_POLL_INTERVAL_MS, reloadCertificates);
  const reloads = new Sequence();
  if (options.tls !== undefined) onSignal("SIGHUP", reloadCertificates);
  if (file !== undefined)
    onSignal("SIGHUP", () => void reloads.run(() => reloadTokens(service, file, restricted, log)));

  for (const warning of warningsOf(options)) printWarning(warning);
  const { endpoint } = service;
  if (flags.has("json")) return print(`${JSON.stringify(endpoint)}\n`);
  print(`${environmentLines(endpoint).join("\n")}\n`);
  printError(`serving Upstash's HTTP API with ${count(service.tokenCount, "token")}   (Ctrl-C stops it)\n`);
}

/** Adds the flag that fixes a failed connection. The login of a token file's line has no flag. */
function withHint(error: unknown, { addresses, ...access }: RestBackend): unknown {
  if (!(error instanceof StartError) || /, line \d+: /.test(error.message)) return error;
  const { message } = error;
  if (message.includes("SELECT is not allowed"))
    return new StartError(
      "a cluster has only database 0: remove --db, or the database in the URL, or set cluster-pinned-databases yes",
    );
  const hint = message.includes("it is a sentinel")
    ? " (pass it with --master)"
    : connectionHint(message, { ...access, ...addresses[0]! });
  return new StartError(message + hint);
}

function warningsOf({ host, tls }: RestServerOptions): readonly string[] {
  if (tls !== undefined) return tls.context.warnings;
  if (host === undefined || isLoopbackBind(host)) return [];
  return [
    `the HTTP API listens on ${host} without TLS, so tokens and data cross the network in plain text: pass --http-cert and --http-key`,
  ];
}

function reloadCertificate(context: TlsContext | undefined, log: Log): void {
  const result = context?.reloadIfChanged();
  if (result?.kind === "reloaded") log.notice("Reloaded the TLS certificates");
  else if (result?.kind === "refused")
    log.warn(`Keeping the previous TLS certificates: ${result.error.reason}`);
}

/** Only the valid lines count, so that a mistake elsewhere in the file cannot undo a revocation. */
async function reloadTokens(
  service: RestService,
  file: string,
  restricted: (entries: readonly TokenEntry[]) => readonly TokenEntry[],
  log: Log,
): Promise<void> {
  try {
    refuseSpecialFile(file); // reading a pipe again would block, or find it empty
    const skip = (reason: string): void => log.warn(`Skipped a token: ${reason}`);
    const entries = readTokenFile(file, ({ message }) => skip(message));
    for (const failure of await service.replaceTokens(restricted(entries))) skip(failure);
    log.notice(`Reloaded ${file}: ${count(service.tokenCount, "token")}`);
  } catch (error) {
    if (!(error instanceof StartError || error instanceof DiskError)) throw error;
    log.warn(`Keeping the previous tokens: ${pathAndReasonOf(error)}`);
  }
}
