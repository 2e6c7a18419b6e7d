// Names a key in a list that the dashboard or the command line shows.
import { escapeBytes } from "../../base/key-text.ts";
import type { KeyRef } from "./model.ts";

/** Longer names are truncated in lists. */
const MAX_KEY_BYTES = 4096;

/** @param key a byte string */
export const keyRef = (key: string, node: string): KeyRef => ({
  key: escapeBytes(key.slice(0, MAX_KEY_BYTES)),
  node,
  ...(key.length > MAX_KEY_BYTES && { isTruncated: true }),
});
