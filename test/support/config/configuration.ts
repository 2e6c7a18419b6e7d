// Helpers for configuration tests: build a `Config` from in-memory files, change it, and capture the errors
// for invalid values.
import { expect } from "bun:test";
import type { Config } from "../../../src/config/config.ts";
import { configure } from "../../../src/config/start.ts";

export function start(args: string[], files: Record<string, string> = {}, stdin = ""): Config {
  return configure(args, {
    absolute: (path) => `/base/${path}`,
    expand: () => Object.keys(files).filter((path) => path.startsWith("conf.d/")),
    readStandardInput: () => stdin,
    read(path) {
      const content = files[path];
      if (content === undefined) throw new Error("No such file or directory");
      return content;
    },
  });
}

export const fromFile = (content: string, ...args: string[]): Config =>
  start(["c.conf", ...args], { "c.conf": content });

export function failure(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
  throw new Error("expected an error, but the call succeeded");
}

export function refused(config: Config, ...pairs: [string, string][]): [string, string | undefined] {
  const rejection = config.set(pairs);
  if (rejection === undefined) throw new Error("expected the values to be rejected, but they were accepted");
  return [rejection.argument, rejection.reason];
}

export function accept(config: Config, pairs: [string, string][]): void {
  expect(config.set(pairs)).toBeUndefined();
}

export const ADDRESS_ERROR =
  "Addresses may only contain alphanumeric characters, hyphens, underscores, dots, colons or percent signs";
