// Validates the options of `startServer`, `startCluster` and `startSentinels`. An invalid option causes
// an ArgumentError, or a warning if it can be ignored.
import type { ClusterOptions, SentinelsOptions, ServerOptions } from "./api.ts";
import { readInteger } from "./validation/arguments.ts";
import { ArgumentError, describe, invalid, isObject } from "./validation/values.ts";
import { type StartFunction, warnOfOverrides } from "./validation/start-warnings.ts";
import { COMMON_READERS, readStartOptions, type Values } from "./validation/common-options.ts";
import { CHOICE_READERS } from "./validation/choices.ts";
import { parseRedisUrl, type RedisUrl, URL_FORM } from "./validation/redis-url.ts";
import { MANAGED_DIRECTIVES } from "./nodes/tls.ts";
import { readUsers } from "./nodes/users.ts";

const MAX_COUNT = 1000;
/** Directives that conflict with `intercept`. */
const SOCKET_DIRECTIVE = /^(bind|unixsocket|tls-(port|cluster|replication)|\w+-announce-(?!human).*)$/;

const READERS = {
  ...COMMON_READERS,
  masters: (value: unknown) => readCount("masters", value, 1),
  replicas: (value: unknown) => readCount("replicas", value, 0),
  sentinels: (value: unknown) => readCount("sentinels", value, 1),
  users: readUsers,
  tls: (value: unknown) => {
    if (typeof value !== "boolean") throw invalid("tls", "a boolean", value);
    return value;
  },
  intercept: (value: unknown) => value as ServerOptions["intercept"], // see `readInterceptedUrls`
  ...CHOICE_READERS,
  downAfterMs: (value: unknown) => readInteger("downAfterMs", value, 1, Number.MAX_SAFE_INTEGER),
};

function read(method: StartFunction, value: unknown): Values<typeof READERS> {
  if (method === "startSentinels" && (value as ServerOptions | null)?.dir)
    throw new ArgumentError(
      "startSentinels keeps no data after stop: remove dir, or use startServer or startCluster",
    );
  const values = readStartOptions(method, value, READERS);
  refuseConflicts(values);
  warnOfOverrides(method, values);
  return values;
}

function refuseConflicts({ config = {}, intercept, port, tls, users = {} }: ServerOptions): void {
  const names = Object.keys(config).map((name) => name.toLowerCase());
  if (intercept !== undefined) {
    if (port !== undefined)
      throw new ArgumentError("intercept and port cannot be combined: put the port in the URL");
    if (tls === true)
      throw new ArgumentError("intercept and tls cannot be combined: a rediss:// URL needs no certificate");
    const directive = names.find((name) => SOCKET_DIRECTIVE.test(name));
    if (directive !== undefined)
      throw new ArgumentError(`intercept sets the addresses of the nodes: remove ${directive} from config`);
  }
  const managed = names.find((name) => MANAGED_DIRECTIVES.has(name));
  if (tls === true && managed !== undefined)
    throw new ArgumentError(`the tls option sets ${managed}: remove it from config`);
  if (config["aclfile"] && Object.keys(users).length > 0)
    throw new ArgumentError("users and config.aclfile cannot be combined: remove one of them");
}

/** Reads only the option `intercept`, which must take effect even if another option is invalid. */
export function readInterceptedUrls(options: unknown): readonly RedisUrl[] | undefined {
  const value = isObject(options) ? options["intercept"] : undefined;
  if (value === undefined || value === null) return undefined;
  const urls = [value].flat().map((text) => (typeof text === "string" ? parseRedisUrl(text) : undefined));
  if (urls.length > 0 && urls.every((url) => url !== undefined)) return urls;
  throw new ArgumentError(`intercept must be ${URL_FORM}, or an array of such URLs`);
}

export const readServerOptions = (value: unknown): ServerOptions => read("startServer", value);
export const readClusterOptions = (value: unknown): ClusterOptions => read("startCluster", value);
export const readSentinelsOptions = (value: unknown): SentinelsOptions => read("startSentinels", value);

function readCount(name: string, value: unknown, min: number): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= MAX_COUNT)
    return value;
  throw new ArgumentError(
    `${name} must be a whole number from ${min} to ${MAX_COUNT}, not ${describe(value)}`,
  );
}
