// Validates the options that `slotmesh/intercept` shares with the `intercept` option.
import { parseRedisUrl, URL_FORM } from "./redis-url.ts";
import { ArgumentError, describe, invalid } from "./values.ts";

export function readChoice<const Choice>(name: string, value: unknown, choices: readonly Choice[]): Choice {
  if (choices.includes(value as Choice)) return value as Choice;
  throw invalid(name, `one of ${choices.map(describe).join(", ")}`, value);
}

/** Returns the `host port` or the path of each entry of `realServers`, or "" for an invalid entry. */
export const parseRealServers = (value: unknown): string[] =>
  [value ?? []].flat().map((text) => {
    if (typeof text !== "string") return "";
    const url = parseRedisUrl(text);
    return /^\.{0,2}\/[^/]/.test(text) ? text : url ? `${url.host} ${url.port}` : "";
  });

/** The error omits the entry, which may contain a password. */
function readRealServers(value: unknown): string[] {
  const servers = parseRealServers(value);
  if (!servers.includes("")) return servers;
  throw new ArgumentError(
    `realServers[${servers.indexOf("")}] must be the path of a Unix socket, or ${URL_FORM}`,
  );
}

export const CHOICE_READERS = {
  onUnhandledRequest: (value: unknown) =>
    readChoice("onUnhandledRequest", value, ["warn", "error", "bypass"]),
  realServers: readRealServers,
};
