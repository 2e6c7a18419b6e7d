// Validates the argument of `server.configure`, and the address lists in the environment.
import type { Choices } from "../../io/intercept/routes.ts";
import { isPermitted } from "../../io/runtime.ts";
import { CHOICE_READERS, readChoice } from "../validation/choices.ts";
import { parseRedisUrl, type RedisUrl, URL_FORM } from "../validation/redis-url.ts";
import { ArgumentError, invalid, readObject } from "../validation/values.ts";
import type { InterceptSettings } from "./api.ts";

export type Settings = Omit<InterceptSettings, "addresses" | keyof Choices> &
  Choices & { readonly addresses?: readonly RedisUrl[] };

/** The server's start validates the directives and the ACL rules. */
const READERS: Readonly<Record<keyof Settings, (value: unknown) => unknown>> = {
  addresses: (value) => [value].flat().map((text, i) => readAddress(`addresses[${i}]`, text)),
  config: (value) => ({ ...readObject("config", value) }),
  users: (value) => ({ ...readObject("users", value) }),
  clock: (value) => readChoice("clock", value, ["real", "frozen", "Date"]),
  share: (value) => readChoice("share", value, [true, false]),
  ...CHOICE_READERS,
};

/** A misspelled setting is an error, because it could leave a real server unprotected. */
export function readSettings(value: unknown): Settings {
  const given = Object.entries(readObject("the argument of configure", value));
  const entries = given
    .filter(([, each]) => each !== undefined)
    .map(([name, each]) => {
      if (Object.hasOwn(READERS, name)) return [name, READERS[name as keyof Settings](each)];
      throw new ArgumentError(`configure has no setting '${name}': use ${Object.keys(READERS).join(", ")}`);
    });
  return Object.fromEntries(entries) as Settings;
}

/** @param source the text that contains the address. The error quotes the address unless that text may have a password. */
export function readAddress(name: string, text: unknown, source = String(text)): RedisUrl {
  const url = typeof text === "string" ? parseRedisUrl(text) : undefined;
  if (url !== undefined) return url;
  throw /[@=]/.test(source)
    ? new ArgumentError(`${name} must be ${URL_FORM}`)
    : invalid(name, URL_FORM, text);
}

/** Returns "" if the variable is not set, or if Deno forbids reading it. */
export const readVariable = (variable: string): string =>
  (isPermitted({ name: "env", variable }) && process.env[variable]) || "";
