// Tables of the per-master and global sentinel options. The configuration file, SENTINEL SET and SENTINEL
// CONFIG share these tables, so they parse and print values in the same way.
import type { Master, MasterSettings } from "./instance.ts";
import { parseInteger } from "./number.ts";
import type { SentinelSettings, SentinelState } from "./state.ts";

type Fields<Of, Value> = {
  [Field in keyof Of]: Of[Field] extends Value ? Field : never;
}[keyof Of];

export type MasterOption =
  | {
      readonly name: string;
      readonly type: "number";
      readonly field: Fields<MasterSettings, number>;
      readonly min: number;
      /**
       * True if the option is accepted only by SENTINEL SET and has no directive of its own in the
       * configuration file.
       */
      readonly isUnwritten?: true;
    }
  | { readonly name: string; readonly type: "flag"; readonly field: Fields<MasterSettings, boolean> }
  | { readonly name: string; readonly type: "script"; readonly field: Fields<MasterSettings, string> }
  /** A user name or password. Changing it reconnects to the master and its replicas. */
  | { readonly name: string; readonly type: "credential"; readonly field: Fields<MasterSettings, string> }
  /** Takes two values: a command's standard name and its name on the monitored servers. */
  | { readonly name: string; readonly type: "renaming" };

/** Per-master options, in the order in which they are written to the configuration file. */
export const MASTER_OPTIONS: readonly MasterOption[] = [
  { name: "down-after-milliseconds", type: "number", field: "downAfterMs", min: 1 },
  { name: "failover-timeout", type: "number", field: "failoverTimeoutMs", min: 1 },
  { name: "parallel-syncs", type: "number", field: "parallelSyncs", min: 1 },
  { name: "notification-script", type: "script", field: "notificationScript" },
  { name: "client-reconfig-script", type: "script", field: "reconfigScript" },
  { name: "auth-pass", type: "credential", field: "password" },
  { name: "auth-user", type: "credential", field: "user" },
  { name: "verify-replicas", type: "flag", field: "verifiesReplicas" },
  { name: "master-reboot-down-after-period", type: "number", field: "rebootDownAfterMs", min: 0 },
  { name: "quorum", type: "number", field: "quorum", min: 1, isUnwritten: true },
  { name: "rename-command", type: "renaming" },
];

export type SentinelOption =
  | { readonly name: string; readonly type: "flag"; readonly field: Fields<SentinelSettings, boolean> }
  | { readonly name: string; readonly type: "text"; readonly field: Fields<SentinelSettings, string> }
  | { readonly name: string; readonly type: "port"; readonly field: Fields<SentinelSettings, number> };

/**
 * Global options, in the order of SENTINEL CONFIG GET. `deny-scripts-reconfig` is excluded because only the
 * configuration file can set it.
 */
export const SENTINEL_OPTIONS: readonly SentinelOption[] = [
  { name: "resolve-hostnames", type: "flag", field: "resolvesHostnames" },
  { name: "announce-hostnames", type: "flag", field: "announcesHostnames" },
  { name: "announce-ip", type: "text", field: "announceIp" },
  { name: "announce-port", type: "port", field: "announcePort" },
  { name: "sentinel-user", type: "text", field: "user" },
  { name: "sentinel-pass", type: "text", field: "password" },
];
export const DENY_SCRIPTS: SentinelOption = {
  name: "deny-scripts-reconfig",
  type: "flag",
  field: "deniesScriptsReconfig",
};

const parseFlag = (value: string): boolean | undefined =>
  /^(yes|no)$/i.test(value) ? value.toLowerCase() === "yes" : undefined;

export const settingText = (value: string | number | boolean): string =>
  typeof value === "boolean" ? (value ? "yes" : "no") : String(value);

/** Sets a global option. Returns false if the value is invalid. */
export function setSentinelOption(
  { settings }: Pick<SentinelState, "settings">,
  option: SentinelOption,
  value: string,
): boolean {
  switch (option.type) {
    case "flag": {
      const flag = parseFlag(value);
      if (flag === undefined) return false;
      settings[option.field] = flag;
      return true;
    }
    case "text":
      settings[option.field] = value;
      return true;
    case "port": {
      const port = parseInteger(value);
      if (port === undefined || port < 0 || port > 65_535) return false;
      settings[option.field] = port;
      return true;
    }
    default:
      return option satisfies never;
  }
}

export function sentinelOptionText({ settings }: SentinelState, option: SentinelOption): string {
  return settingText(settings[option.field]);
}

/**
 * Sets a per-master option.
 * @param values one value, or two for `rename-command`
 * @returns the index of the invalid value, or undefined on success
 */
export function setMasterOption(
  { settings }: Master,
  option: MasterOption,
  values: readonly string[],
): number | undefined {
  const [value = "", second = ""] = values;
  switch (option.type) {
    case "number": {
      const number = parseInteger(value);
      if (number === undefined || number < option.min) return 0;
      settings[option.field] = number;
      return undefined;
    }
    case "flag": {
      const flag = parseFlag(value);
      if (flag === undefined) return 0;
      settings[option.field] = flag;
      return undefined;
    }
    case "script":
    case "credential":
      settings[option.field] = value;
      return undefined;
    case "renaming":
      if (value === "" || second === "") return value === "" ? 0 : 1;
      settings.renamed.delete(value.toLowerCase());
      if (value.toLowerCase() !== second.toLowerCase()) settings.renamed.set(value.toLowerCase(), second);
      return undefined;
    default:
      return option satisfies never;
  }
}
