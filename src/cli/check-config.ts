// Implements `slotmesh check-config`: validates a configuration without starting anything, and reports all
// errors at once, each with its location.
import { toUnicode } from "../base/byte-text.ts";
import { columns } from "../base/table.ts";
import { commandTable } from "../commands/families.ts";
import { type Config, NO_TLS_PORT } from "../config/config.ts";
import { DESCRIPTIONS } from "../config/descriptions.ts";
import type { Name } from "../config/directives.ts";
import { FatalConfigError, type Line, printable, redactedLine } from "../config/lines.ts";
import { NOT_A_SENTINEL } from "../config/parse.ts";
import { renameCommands } from "../config/renamed-commands.ts";
import { withShared } from "../config/shared/stored.ts";
import { SYSTEM_SOURCES, configure, type Mode, type Sources } from "../config/start.ts";
import { loadTlsContext } from "../config/tls.ts";
import { configuredUsers } from "../config/users.ts";
import {
  absolute,
  checkDirectoryAccess,
  directoryOf,
  DiskError,
  exists,
  pathAndReasonOf,
} from "../io/disk.ts";
import { StartError } from "../io/serving/start-error.ts";
import { TlsSettingError } from "../io/tls/settings.ts";

interface Entry {
  readonly text: string;
  readonly place: string;
  readonly note?: string;
}

interface Findings {
  subject: "node" | "sentinel";
  /** Keyed by directive, so that later lines override earlier ones. */
  readonly set: Map<string, Entry>;
  readonly ignored: Map<string, Entry>;
  /** Number of directives that are set to their default value. */
  defaultCount: number;
  readonly warnings: string[];
  readonly errors: FatalConfigError[];
}

interface CheckResult {
  readonly report: string;
  readonly isValid: boolean;
}

/**
 * Checks the configuration of a server, a sentinel (with `sentinel` lines) or a proxy (a YAML file).
 * @param args the same arguments as for `slotmesh server`
 */
export async function checkConfig(args: readonly string[]): Promise<CheckResult> {
  if (/\.ya?ml$/i.test(args[0] ?? "")) return await checkProxy(args);
  let input: string | undefined;
  const sources = {
    ...SYSTEM_SOURCES,
    readStandardInput: () => (input ??= SYSTEM_SOURCES.readStandardInput()),
  };
  const asServer = await collectFindings(args, sources, "server");
  const hasSentinelLines = asServer.errors.some(({ reason }) => reason === NOT_A_SENTINEL);
  const lacksTlsPort = asServer.errors.some(({ reason }) => reason === NO_TLS_PORT);
  let findings = asServer;
  if (hasSentinelLines) findings = await collectFindings(args, sources, "sentinel");
  else if (lacksTlsPort) findings = await collectForHost(args, sources);
  return { report: describe(findings), isValid: findings.errors.length === 0 };
}

/** A supervisor gives each node its `tls-port`, so a file that the nodes share has none. */
async function collectForHost(args: readonly string[], sources: Sources): Promise<Findings> {
  const findings = await collectFindings([...args, "--tls-port 7000"], sources, "server");
  findings.set.delete("tls-port");
  findings.warnings.push(
    "tls-port is not set: slotmesh host and slotmesh cluster set it, and slotmesh server needs it",
  );
  return findings;
}

async function checkProxy([name = "", ...rest]: readonly string[]): Promise<CheckResult> {
  if (rest.length > 0)
    return { report: "Flags are not allowed when checking a proxy configuration file.\n", isValid: false };
  const { readSettingsFile } = await import("../proxy/config/file.ts");
  try {
    const pools = readSettingsFile(toUnicode(name)).map((pool) => pool.name);
    return { report: `Pools: ${pools.join(", ")}\nThe proxy configuration is valid.\n`, isValid: true };
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof StartError)) throw error;
    return {
      report: `Errors:\n  ${pathAndReasonOf(error)}\n\nThe proxy configuration is invalid.\n`,
      isValid: false,
    };
  }
}

async function collectFindings(args: readonly string[], sources: Sources, mode: Mode): Promise<Findings> {
  const findings: Findings = {
    subject: "node",
    set: new Map(),
    ignored: new Map(),
    defaultCount: 0,
    warnings: [],
    errors: [],
  };
  try {
    await examine(args, sources, mode, findings);
  } catch (error) {
    if (error instanceof DiskError)
      findings.errors.push(new FatalConfigError(`${error.path}: ${error.reason}`));
    else if (error instanceof TlsSettingError || error instanceof StartError)
      findings.errors.push(new FatalConfigError(error.message));
    else if (error instanceof FatalConfigError) findings.errors.push(error);
    else throw error;
  }
  // A line may have been applied before a later check found that it conflicts with other lines.
  for (const { line } of findings.errors) {
    const { text = "" } = line ?? {};
    if (line !== undefined && findings.set.get(text)?.place === placeOf(line)) findings.set.delete(text);
  }
  return findings;
}

async function examine(
  args: readonly string[],
  sources: Sources,
  mode: Mode,
  findings: Findings,
): Promise<void> {
  const { set, ignored, errors } = findings;
  const lines = new Map<Name, Line>();
  const refuse = (error: FatalConfigError): void => {
    const isKnown = errors.some(({ message }) => message === error.message); // the file was included twice
    if (!isKnown) errors.push(error);
  };
  const config = configure(args, sources, mode, {
    refuse,
    onApplied(line, name) {
      if (name === undefined) set.set(line.text, { text: redactedLine(line.text), place: placeOf(line) });
      else lines.set(name, line);
    },
    onIgnored: (line, note) =>
      void ignored.set(line.text, { text: redactedLine(line.text), place: placeOf(line), note }),
  });
  if (config.isSentinel) findings.subject = "sentinel";
  const withoutEffect = config.ignoredDirectives();
  for (const [name, line] of lines) {
    const entry = { text: textOf(config, name), place: placeOf(line) };
    if (withoutEffect.includes(name)) ignored.set(name, { ...entry, note: DESCRIPTIONS[name] });
    else if (config.isDefault(name)) findings.defaultCount++;
    else set.set(name, entry);
  }
  const directory = absolute(config.path("dir"));
  const error = checkDirectoryAccess(directory, config.needsWritableDir);
  if (error !== undefined) refuse(new FatalConfigError(`cannot use dir ${directory}: ${error}`));
  const logfile = config.path("logfile") && absolute(config.path("logfile"), directory);
  const logError = logfile === "" || exists(logfile) ? undefined : checkDirectoryAccess(directoryOf(logfile));
  if (logError !== undefined)
    refuse(new FatalConfigError(`cannot open the log file ${logfile}: ${logError}`));
  const sentinelRole = config.isSentinel ? await import("../server/sentinel/role.ts") : undefined;
  const commands = sentinelRole?.sentinelTable(noSentinel) ?? commandTable;
  renameCommands(commands, config.renames, refuse);
  withShared(config); // the cluster's settings may have replaced a certificate
  configuredUsers(config, commands, refuse, (text) => findings.warnings.push(text));
  findings.warnings.push(...(sentinelRole?.passwordWarnings(sentinelRole.readState(config, refuse)) ?? []));
  findings.warnings.push(...config.lineWarnings, ...(loadTlsContext(config)?.warnings ?? []));
}

function noSentinel(): never {
  throw new Error("check-config runs no commands");
}

const placeOf = ({ place, where }: Omit<Line, "words">): string => place ?? where;

/** Formats a directive with its value as in CONFIG GET, but hides secrets. */
function textOf(config: Config, name: Name): string {
  const text = config.configuredText(name);
  const isHidden = config.isSecret(name) && text !== "";
  return `${name} ${isHidden ? "(secret)" : text === "" ? '""' : printable(text)}`;
}

/** Sorts by file and line number. */
const byPlace = (a = "~", b = "~"): number => a.localeCompare(b, "en", { numeric: true });

function describe({ subject, set, ignored, defaultCount, warnings, errors }: Findings): string {
  const inOrder = errors.toSorted((a, b) => byPlace(a.line?.place, b.line?.place));
  const count = errors.length === 1 ? "1 error" : `${errors.length} errors`;
  const verdict =
    errors.length === 0
      ? `The ${subject} configuration is valid.`
      : `The ${subject} configuration is invalid: ${count}.`;
  return [
    ...table("Set:", [...set.values()]),
    ...table("Ignored:", [...ignored.values()]),
    ...(warnings.length === 0 ? [] : ["Warnings:", ...warnings.map((each) => `  ${each}`), ""]),
    ...(errors.length === 0 ? [] : ["Errors:", ...inOrder.map(describeError), ""]),
    ...(defaultCount === 0 ? [] : [`Directives set to their default value (not listed): ${defaultCount}`]),
    verdict,
    "",
  ].join("\n");
}

function table(title: string, entries: readonly Entry[]): readonly string[] {
  if (entries.length === 0) return [];
  const inOrder = entries.toSorted((a, b) => byPlace(a.place, b.place));
  const rows = inOrder.map(({ text, place, note }) => [
    text,
    note === undefined ? place : `${place}  (${note})`,
  ]);
  return [title, ...columns(rows, 2, 40), ""];
}

function describeError({ reason, line }: FatalConfigError): string {
  if (line === undefined) return `  ${reason}`;
  return `  ${placeOf(line)}: ${redactedLine(line.text)}\n      ${reason}`;
}
