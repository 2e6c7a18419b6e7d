// Validates the options of `startServer`, `startCluster`, `startSentinels` and `openServer`. An invalid option causes
// an ArgumentError, or a warning if it can be ignored.
import type {
  ClusterOptions,
  Directives,
  OnCrash,
  OpenOptions,
  SentinelsOptions,
  ServerOptions,
} from "./api.ts";
import { ignoreInvalid, readInteger, readOptionalOptions, readTimeout } from "./validation/arguments.ts";
import { ArgumentError, describe, invalid, isObject, type Options, readObject } from "./validation/values.ts";
import {
  explainUnknown,
  START_OPTIONS,
  type StartFunction,
  warnOfOverrides,
} from "./validation/start-warnings.ts";
import { readDirectory } from "./validation/directory.ts";
import { CHOICE_READERS } from "./validation/choices.ts";
import { parseRedisUrl, type RedisUrl, URL_FORM } from "./validation/redis-url.ts";
import { MANAGED_DIRECTIVES } from "./nodes/tls.ts";
import { readUsers } from "./nodes/users.ts";

const MAX_COUNT = 1000;
/** Directives that conflict with `intercept`. */
const SOCKET_DIRECTIVE = /^(bind|unixsocket|tls-(port|cluster|replication)|\w+-announce-(?!human).*)$/;

const READERS = {
  masters: (value: unknown) => readCount("masters", value, 1),
  replicas: (value: unknown) => readCount("replicas", value, 0),
  sentinels: (value: unknown) => readCount("sentinels", value, 1),
  port: (value: unknown) => readInteger("port", value, 1, 65_535),
  dir: readDirectory,
  config: readDirectives,
  users: readUsers,
  tls: (value: unknown) => {
    if (typeof value !== "boolean") throw invalid("tls", "a boolean", value);
    return value;
  },
  intercept: (value: unknown) => value as ServerOptions["intercept"], // see `readInterceptedUrls`
  ...CHOICE_READERS,
  downAfterMs: (value: unknown) => readInteger("downAfterMs", value, 1, Number.MAX_SAFE_INTEGER),
  timeoutMs: readTimeout,
  onCrash: (value: unknown) => readCallback("onCrash", value) as OnCrash | undefined,
  onError: (value: unknown) => readCallback("onError", value) as OpenOptions["onError"],
};

type Values = { readonly [Name in keyof typeof READERS]?: ReturnType<(typeof READERS)[Name]> };

function read(method: StartFunction, value: unknown): Values {
  const names = START_OPTIONS[method];
  const options: Options = readOptionalOptions(method, value, names, (name) => explainUnknown(method, name));
  const given = names.filter((name) => options[name] !== undefined);
  const values = Object.fromEntries(given.map((name) => [name, READERS[name](options[name])]));
  refuseConflicts(values);
  if (method !== "openServer") warnOfOverrides(method, values);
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
export const readOpenOptions = (value: unknown): Partial<OpenOptions> => read("openServer", value);

const readCallback = (name: string, value: unknown): unknown =>
  typeof value === "function" ? value : ignoreInvalid(name, "a function", value);

function readCount(name: string, value: unknown, min: number): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= MAX_COUNT)
    return value;
  throw new ArgumentError(
    `${name} must be a whole number from ${min} to ${MAX_COUNT}, not ${describe(value)}`,
  );
}

/**
 * Checks only the types of the directives; the configuration parser checks names and values. Omits directives
 * that are `undefined`.
 */
function readDirectives(value: unknown): Directives | undefined {
  // A value without properties sets no directive, as in `config: isDurable && { appendonly: true }`.
  if (!isObject(value) && Object.keys(value as object).length === 0)
    return value ? ignoreInvalid("config", "an object", value) : undefined;
  const isWord = (word: unknown): boolean => ["string", "number", "bigint", "boolean"].includes(typeof word);
  const entries = Object.entries(readObject("config", value)).filter(([, words]) => words !== undefined);
  for (const [name, words] of entries) {
    if (![words].flat().every(isWord))
      throw invalid(`config.${name}`, "a string, a number, a boolean or a flat array of these", words);
  }
  return Object.fromEntries(entries) as Directives;
}
