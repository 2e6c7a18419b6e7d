// Finds the test files whose real nodes suspect each other after a short silence. On a busy machine, a stall causes a
// false failover there, which no longer wait can prevent. The runner starts these files when all others have ended.
import { readFileSync } from "node:fs";
import { ROOT } from "../servers.ts";

const SHORT_MS = 2000;
const TIMEOUT = /(?:node[-_]?timeout|down[-_]?after)(?:_?ms|-milliseconds)?["\s:,=]+(\d[\d_]*)/gi;

/** Helpers and programs that set a short timeout for the file that names them. */
const HELPERS = /SHORT_DOWN_AFTER_MS|cluster-fix\/compare\.ts|fake-timers\.mjs/;

export function setsShortTimeout(source: string): boolean {
  const timeoutsMs = Array.from(source.matchAll(TIMEOUT), ([, ms]) => Number(ms!.replaceAll("_", "")));
  return HELPERS.test(source) || timeoutsMs.some((ms) => ms <= SHORT_MS);
}

/** @param file relative to the project root */
export const hasShortTimeout = (file: string): boolean => setsShortTimeout(readFileSync(ROOT + file, "utf8"));
