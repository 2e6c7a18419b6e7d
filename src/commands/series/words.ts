// Reads the options of the time series commands. As in RedisTimeSeries, an option is found by its name wherever it is,
// the first one counts, and unknown words are ignored.
import { lowerAscii } from "../../base/ascii.ts";
import { MAX_TIME } from "../../engine/series/model.ts";
import { ReplyError, WRONG_TYPE, wrongArgumentCount } from "../../resp/errors.ts";
import { parseScore } from "../sort/order.ts";

/** No name of an option, an aggregator or a policy is longer. */
const MAX_NAME_LENGTH = 32;

export const seriesError = (text: string): ReplyError => new ReplyError(`ERR TSDB: ${text}`);

export const NO_SUCH_SERIES = seriesError("the key does not exist");
export const NOT_A_SERIES = new ReplyError(`ERR ${WRONG_TYPE.message}`);

export function fail(text: string): never {
  throw seriesError(text);
}

export class Words {
  /** The words in lower case. */
  readonly names: readonly string[];

  /** @param texts the arguments after the command's name */
  constructor(
    readonly command: string,
    readonly texts: readonly string[],
  ) {
    this.names = texts.map((text) => (text.length > MAX_NAME_LENGTH ? "" : lowerAscii(text)));
  }

  get count(): number {
    return this.texts.length;
  }

  /** Returns the index of the first word in [from, end) with this lower-case name. */
  indexOf(name: string, from: number, end = this.count): number | undefined {
    const index = this.names.indexOf(name, from);
    return index < 0 || index >= end ? undefined : index;
  }

  /** Returns the name of a word that the request must have. */
  required(index: number): string {
    if (index >= this.count) throw wrongArgumentCount(this.command);
    return this.names[index]!;
  }

  /** Parses a signed 64-bit integer in its canonical form. */
  integer(index: number): bigint | undefined {
    const text = this.texts[index] ?? "";
    if (!/^(0|-?[1-9]\d{0,18})$/.test(text)) return undefined;
    const value = BigInt(text);
    return value <= MAX_TIME && value >= -MAX_TIME - 1n ? value : undefined;
  }

  /** Like `integer`, but not negative. */
  time(index: number): bigint | undefined {
    const value = this.integer(index);
    return value !== undefined && value >= 0n ? value : undefined;
  }

  double(index: number): number | undefined {
    return parseScore(this.texts[index] ?? "");
  }
}
