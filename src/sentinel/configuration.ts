// Parses and generates the `sentinel` directives of the configuration file. The file contains both the
// operator's settings and the sentinel's persistent state (epochs, discovered replicas and sentinels). It is
// rewritten after every change that must survive a restart.
import { parseEpoch } from "./election.ts";
import type { Address, Master } from "./instance.ts";
import { addMaster, addPeer, addReplica, defaultSettings } from "./masters.ts";
import {
  DENY_SCRIPTS,
  MASTER_OPTIONS,
  SENTINEL_OPTIONS,
  sentinelOptionText,
  setMasterOption,
  setSentinelOption,
  settingText,
} from "./options.ts";
import { parseInteger } from "./number.ts";
import { currentAddress } from "./phase.ts";
import { parseAddress, DEFAULT_SETTINGS, type SentinelState } from "./state.ts";

/** The words of a configuration line after `sentinel`. */
export type SentinelLine = readonly string[];

const GLOBAL_OPTIONS = [DENY_SCRIPTS, ...SENTINEL_OPTIONS];
const ID = /^[0-9a-f]{40}$/i;

/**
 * Maps Valkey's directive names to the equivalent Redis names. Rewriting the file uses the Redis names, which
 * both servers accept.
 */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ["primary-reboot-down-after-period", "master-reboot-down-after-period"],
]);

const DIRECTIVE_PARSERS: Readonly<
  Record<string, (state: SentinelState, words: SentinelLine, nowMs: number) => string | undefined>
> = {
  monitor: readMonitor,
  myid: (state, [id = ""]) => (id === state.id ? undefined : "Malformed Sentinel id in myid option."),
  "current-epoch": (state, [epoch = ""]) => raiseEpoch(state, epoch),
  "config-epoch": (state, [name = "", epoch = ""]) =>
    withMaster(state, name, (master) => {
      master.configEpoch = parseEpoch(epoch) ?? 0;
      return raiseEpoch(state, epoch);
    }),
  "leader-epoch": (state, [name = "", epoch = ""]) =>
    withMaster(state, name, (master) => {
      master.voteEpoch = parseEpoch(epoch) ?? 0;
      return validateEpoch(epoch);
    }),
  "known-replica": readReplica,
  "known-slave": readReplica,
  "known-sentinel": (state, [name = "", host = "", port = "", id], nowMs) =>
    withMaster(state, name, (master) => {
      if (id === undefined) return undefined; // ignore the legacy form without an ID
      const address = parseAddress(state, host, port);
      if (typeof address === "string") return address;
      return addPeer(state, master, id, address, nowMs) === undefined
        ? "Duplicate runid for sentinel."
        : undefined;
    }),
};

/** Allowed argument counts of each directive, not counting its name. */
const ARGUMENT_COUNTS: Readonly<Record<string, readonly number[]>> = {
  monitor: [4],
  myid: [1],
  "current-epoch": [1],
  "config-epoch": [2],
  "leader-epoch": [2],
  "known-replica": [3],
  "known-slave": [3],
  "known-sentinel": [3, 4],
  "rename-command": [3],
};

/** Returns the names of all `sentinel` directives. */
export const lineNames = (): readonly string[] => [
  ...Object.keys(DIRECTIVE_PARSERS),
  ...ALIASES.keys(),
  ...GLOBAL_OPTIONS.map(({ name }) => name),
  ...MASTER_OPTIONS.filter((option) => !("isUnwritten" in option)).map(({ name }) => name),
];

/** Returns the sentinel ID from the `myid` directive, or undefined if there is no valid one. */
export const savedId = (lines: readonly SentinelLine[]): string | undefined =>
  lines.find(([name, id = ""]) => name?.toLowerCase() === "myid" && ID.test(id))?.[1];

/**
 * Returns a line's sort key for parsing. Lines may appear in any order, so global options are parsed first,
 * then `monitor`, then the directives that refer to a master.
 */
export function readingOrder(line: SentinelLine): number {
  const name = line[0]?.toLowerCase() ?? "";
  if (name === "monitor") return 1;
  return GLOBAL_OPTIONS.some((option) => option.name === name) || name === "myid" ? 0 : 2;
}

/** Applies one directive to the state. Returns an error message if the directive is invalid. */
export function readLine(
  state: SentinelState,
  [givenName = "", ...words]: SentinelLine,
  nowMs: number,
): string | undefined {
  const name = ALIASES.get(givenName.toLowerCase()) ?? givenName.toLowerCase();
  const own = GLOBAL_OPTIONS.find((option) => option.name === name);
  const masterOption = MASTER_OPTIONS.find((option) => option.name === name && !("isUnwritten" in option));
  const read = Object.hasOwn(DIRECTIVE_PARSERS, name) ? DIRECTIVE_PARSERS[name] : undefined;
  if (own === undefined && masterOption === undefined && read === undefined)
    return "Unrecognized sentinel configuration statement.";
  const counts = ARGUMENT_COUNTS[name] ?? [own === undefined ? 2 : 1];
  if (!counts.includes(words.length)) return `wrong number of arguments for 'sentinel ${name}'`;
  if (read !== undefined) return read(state, words, nowMs);
  if (own !== undefined) {
    // As in Redis, an empty port means 0. A configuration template leaves the value empty when its variable
    // is unset.
    const isSet = setSentinelOption(state, own, words[0] || (own.type === "port" ? "0" : ""));
    return isSet ? undefined : `Invalid value '${words[0]}' for 'sentinel ${name}'`;
  }
  const [masterName = "", ...values] = words;
  return withMaster(state, masterName, (master) => {
    if (masterOption === undefined) return undefined;
    if (masterOption.type === "script" && !state.environment.isExecutable(values[0] ?? ""))
      return `The script '${values[0]}' does not exist or cannot be executed.`;
    const invalidIndex = setMasterOption(master, masterOption, values);
    return invalidIndex === undefined
      ? undefined
      : `Invalid value '${values[invalidIndex]}' for 'sentinel ${name}'`;
  });
}

function withMaster(
  { masters }: SentinelState,
  name: string,
  read: (master: Master) => string | undefined,
): string | undefined {
  const master = masters.get(name);
  return master === undefined ? "No such master with specified name." : read(master);
}

const validateEpoch = (word: string): string | undefined =>
  parseEpoch(word) === undefined ? `Invalid epoch '${word}'` : undefined;

function raiseEpoch(state: SentinelState, word: string): string | undefined {
  state.currentEpoch = Math.max(state.currentEpoch, parseEpoch(word) ?? 0);
  return validateEpoch(word);
}

function readMonitor(
  state: SentinelState,
  [name = "", host = "", port = "", count = ""]: SentinelLine,
  nowMs: number,
): string | undefined {
  const quorum = parseInteger(count);
  if (quorum === undefined || quorum < 1) return "Quorum must be 1 or greater.";
  const address = parseAddress(state, host, port);
  if (typeof address === "string") return address;
  return addMaster(state, name, address, quorum, nowMs) === undefined ? "Duplicate master name." : undefined;
}

function readReplica(
  state: SentinelState,
  [name = "", host = "", port = ""]: SentinelLine,
  nowMs: number,
): string | undefined {
  return withMaster(state, name, (master) => {
    const address = parseAddress(state, host, port);
    if (typeof address === "string") return address;
    return addReplica(state, master, address, nowMs) === undefined
      ? "Duplicate hostname and port for replica."
      : undefined;
  });
}

/** Returns the directives that represent the current state, for rewriting the configuration file. */
export function writeLines(state: SentinelState): readonly SentinelLine[] {
  const own = GLOBAL_OPTIONS.filter(
    (option) => state.settings[option.field] !== DEFAULT_SETTINGS[option.field],
  );
  return [
    ["myid", state.id],
    ...own.map((option) => [option.name, sentinelOptionText(state, option)]),
    ...[...state.masters.values()].flatMap((master) => masterLines(state, master)),
    ["current-epoch", String(state.currentEpoch)],
  ];
}

function masterLines(state: SentinelState, master: Master): SentinelLine[] {
  const { name, settings, configEpoch, voteEpoch, replicas, sentinels } = master;
  const hostAndPort = ({ host, port }: Address): [string, string] => [host, String(port)];
  const current = currentAddress(master);
  const defaults = defaultSettings(state, settings.quorum);
  const options = MASTER_OPTIONS.flatMap((option): SentinelLine[] => {
    if (option.type === "renaming") return []; // written last, from `settings.renamed`
    return settings[option.field] === defaults[option.field]
      ? []
      : [[option.name, name, settingText(settings[option.field])]];
  });
  return [
    ["monitor", name, ...hostAndPort(current), String(settings.quorum)],
    ...options,
    ["config-epoch", name, String(configEpoch)],
    ["leader-epoch", name, String(voteEpoch)],
    // During a failover, once the promotion is confirmed, the promoted replica is written as the master, and
    // the old master is written as a replica.
    ...Array.from(replicas.values(), ({ address }) => [
      "known-replica",
      name,
      ...hostAndPort(state.isSame(address, current) ? master.address : address),
    ]),
    ...Array.from(sentinels.values(), (peer) => [
      "known-sentinel",
      name,
      ...hostAndPort(peer.address),
      peer.name,
    ]),
    ...Array.from(settings.renamed, ([from, to]) => ["rename-command", name, from, to]),
  ];
}
