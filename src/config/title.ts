// Formats the process title from `proc-title-template`, for example "slotmesh 127.0.0.1:8001 [cluster]".
import type { Config } from "./config.ts";

const VARIABLES = {
  title: ({ program }) => program ?? "slotmesh",
  "listen-addr": (config) => `${config.value("bind")[0] ?? "*"}:${config.clientPort}`,
  "server-mode": ({ mode }) => (mode === "standalone" ? "" : `[${mode}]`),
  port: (config) => config.text("port"),
  "tls-port": (config) => config.text("tls-port"),
  unixsocket: (config) => config.text("unixsocket"),
  "config-file": (config) => config.file ?? "-",
} as const satisfies Readonly<Record<string, (config: Config) => string>>;

const PLACEHOLDERS = /\{(?:\{|([^}]*)\}?)/g;

const isVariable = (name: string): name is keyof typeof VARIABLES => Object.hasOwn(VARIABLES, name);

/** Returns an error message if the template is invalid. */
export function validateTitleTemplate(template: string): string | undefined {
  const isKnown = ([mark, name = ""]: RegExpExecArray): boolean =>
    mark === "{{" || (mark.endsWith("}") && isVariable(name));
  const isBlank = template.replaceAll(/\{(title|unixsocket)\}/g, "").trim() === ""; // the same test as in redis-server
  return !isBlank && [...template.matchAll(PLACEHOLDERS)].every(isKnown)
    ? undefined
    : "template format is invalid or contains unknown variables";
}

export function titleOf(config: Config): string {
  const fill = (_: string, name?: string): string =>
    name !== undefined && isVariable(name) ? VARIABLES[name](config) : "{";
  return config.text("proc-title-template").replaceAll(PLACEHOLDERS, fill).trim();
}
