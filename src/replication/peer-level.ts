// How a replica and its master learn each other's protocol level. The replica sends its level as a `REPLCONF capa` word,
// and the master adds its own to the reply. A peer that announces none is recognized by the words that it knows.
import { PREVIOUS_LEVEL, PROTOCOL_LEVEL } from "../base/protocol-level.ts";

const LEVEL_PREFIX = "slotmesh-level:";
export const LEVEL_CAPABILITY = LEVEL_PREFIX + PROTOCOL_LEVEL;

/** Every replica of level 1 sends this word, and no older one does. */
export const LEVEL_1_CAPABILITY = "slotmesh-aliases";

export const hasLevel = (text: string): boolean => text.includes(LEVEL_PREFIX);

/** Returns the lowest level of a replica that sends the `capa` word, or undefined if any server may send it. */
export function levelOfCapability(name: string): number | undefined {
  if (name.startsWith(LEVEL_PREFIX)) return Number(name.slice(LEVEL_PREFIX.length)) || 0;
  if (name === LEVEL_1_CAPABILITY) return PREVIOUS_LEVEL;
  return name.startsWith("slotmesh") ? 0 : undefined;
}

/**
 * Options of REPLCONF for a master that announces no level. A master of level 1 knows both, an older one only the first,
 * and other servers neither. The replica sends them with invalid arguments, so they have no effect.
 */
export const PROBED_OPTIONS = ["SEARCH", "SERIES"] as const;

const UNKNOWN_OPTION = "-ERR Unrecognized REPLCONF option";

/** @param replies the master's replies to PROBED_OPTIONS */
export const isMasterTooOld = ([search = "", series = ""]: readonly string[]): boolean =>
  search.startsWith("-ERR ") && !search.startsWith(UNKNOWN_OPTION) && series.startsWith(UNKNOWN_OPTION);
