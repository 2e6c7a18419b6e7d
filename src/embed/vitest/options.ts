// Validates the options of `createTest`. `startServer` and `startCluster` validate the start options.
import { readOptions } from "../validation/arguments.ts";
import { ArgumentError, invalid, isObject, type Options, readObject } from "../validation/values.ts";
import type { ClientLogin } from "./api.ts";

export interface FixtureSettings {
  readonly startOptions: Options;
  readonly seed: ((fixture: unknown) => unknown) | undefined;
  readonly login: ClientLogin;
}

export function readTestOptions(value: unknown): Record<"server" | "cluster", FixtureSettings> {
  const { server = {}, cluster = {} } = readOptions("createTest", value, ["server", "cluster"]);
  return { server: readSettings("server", server), cluster: readSettings("cluster", cluster) };
}

function readSettings(name: string, value: unknown): FixtureSettings {
  const { seed, login, ...startOptions } = readObject(name, value);
  if (startOptions["dir"] !== undefined)
    throw new ArgumentError(`${name}.dir is not supported, because each test deletes the data: use seed`);
  if (seed !== undefined && typeof seed !== "function") throw invalid(`${name}.seed`, "a function", seed);
  return {
    startOptions,
    seed: seed as FixtureSettings["seed"],
    login: login === undefined ? defaultLogin(startOptions) : readLogin(`${name}.login`, login),
  };
}

function defaultLogin({ config }: Options): ClientLogin {
  const password = isObject(config) ? String(config["requirepass"] ?? "") : "";
  return password === "" ? {} : { password };
}

/** The error never quotes the value, because it may contain a password. */
function readLogin(name: string, value: unknown): ClientLogin {
  const isField = ([key, text]: [string, unknown]): boolean =>
    ["username", "password"].includes(key) && (typeof text === "string" || text === undefined);
  if (!isObject(value) || !Object.entries(value).every(isField))
    throw new ArgumentError(`${name} must be an object such as { username: "app", password: "secret" }`);
  return value;
}
