// The words of REPLCONF SERIES. A response has the form of search's responses (search/cluster/messages.ts).
import { byteText, bytesOf } from "../../base/byte-text.ts";
import type { SlotBitmap } from "../../base/slot-bitmap.ts";
import { MALFORMED, WordReader } from "../../cluster/shard-queries/word-reader.ts";
import type { Match } from "../../commands/series/matches.ts";
import { LABEL_COMMANDS, type LabelCommand } from "../../commands/time-series.ts";
import { rowBytesOf } from "../../engine/series/model.ts";
import { alignedCopyOf } from "../../engine/series/reading.ts";
import { parseResponse, type Response } from "../../search/cluster/messages.ts";
import type { Protocol } from "../peers/peer-connection.ts";
import { denied } from "../search/cluster/peers.ts";

/** Asks a master for its matches in some slots of database 0. */
export interface SeriesRequest {
  readonly user: string;
  readonly slots: SlotBitmap;
  readonly command: LabelCommand;
  /** The arguments after the command's name. */
  readonly words: readonly string[];
}

export const SERIES_PROTOCOL: Protocol<SeriesRequest, Response> = {
  wordsOf: ({ to, request: { user, slots, command, words } }) => [
    "SERIES",
    to,
    user,
    byteText(slots),
    command,
    ...words,
  ],
  parse: parseResponse,
  unsupported: {
    type: "refused",
    text: "does not support time series across a cluster: every master must be a slotmesh node of a release that has them",
  },
  denied,
};

/** Takes the words after SERIES. Throws a ReplyError. */
export function parseRequest(texts: readonly string[]): { to: string; request: SeriesRequest } {
  const reader = new WordReader(texts);
  const [to, user, slots] = [reader.text(), reader.text(), reader.slots()];
  return { to, request: { user, slots, command: reader.oneOf(LABEL_COMMANDS), words: reader.rest() } };
}

export const wordsOfMatches = (matches: readonly Match[]): string[] => [
  String(matches.length),
  ...matches.flatMap(({ key, labels, rows }) => [key, labels, byteText(rows.bytes)]),
];

/** @param width the number of values in a row */
export const readMatches = (reader: WordReader, width: number): Match[] =>
  reader.list(() => {
    const [key, labels, rows] = [reader.text(), reader.text(), reader.text()];
    if (rows.length % rowBytesOf(width) !== 0) throw MALFORMED;
    return { key, labels, rows: { width, bytes: alignedCopyOf(bytesOf(rows)) } };
  });
