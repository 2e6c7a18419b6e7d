// Formats the process title from `proc-title-template`, for example "slotmesh 127.0.0.1:8001 [cluster]".
import type { Config } from "./config.ts";
import { isVariable, PLACEHOLDERS, type TitleVariable } from "./title-template.ts";

const VARIABLES: Readonly<Record<TitleVariable, (config: Config) => string>> = {
  title: ({ program }) => program ?? "slotmesh",
  "listen-addr": (config) => `${config.value("bind")[0] ?? "*"}:${config.clientPort}`,
  "server-mode": ({ mode }) => (mode === "standalone" ? "" : `[${mode}]`),
  port: (config) => config.text("port"),
  "tls-port": (config) => config.text("tls-port"),
  unixsocket: (config) => config.text("unixsocket"),
  "config-file": (config) => config.file ?? "-",
};

export function titleOf(config: Config): string {
  const fill = (_: string, name?: string): string =>
    name !== undefined && isVariable(name) ? VARIABLES[name](config) : "{";
  return config.text("proc-title-template").replaceAll(PLACEHOLDERS, fill).trim();
}
