// Asks one server about the size and the expiry of keys, with the commands that the server allows.
import { nowMs } from "../../../io/clock.ts";
import type { Request, CommandLink } from "../../../client/command-link.ts";
import { isError, isRefusal } from "../../../client/replies.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import { LENGTH_COMMANDS, type PiecesType } from "../../model.ts";

/** The reply of PEXPIRETIME and PTTL for a key that does not exist. */
export const NO_KEY = -2;

/** Returns true for the error of a command whose key or consumer group was deleted, or now has another type. */
export const isChangeError = (reply: string): boolean =>
  /^(WRONGTYPE|NOGROUP|ERR no such key|ERR not found)|wrong Redis type/.test(reply);

/** The assumed size of an element, or of an unknown value, on a server that denies MEMORY USAGE. */
const GUESSED_BYTES = 16_384;
/** The default of 5 samples can overlook the large elements of a collection. */
const SAMPLES = 1000;

/** Whether a deployment accepts the optional commands. Each is true until a server refuses the command. */
export interface Dialect {
  hasMemoryUsage: boolean;
  hasExpireTime: boolean;
  hasDump: boolean;
}

/** A database of one server. */
export class KeyServer {
  /** @param isAsking true to read keys of a slot that the server is importing */
  constructor(
    readonly link: CommandLink,
    readonly database: number,
    readonly isAsking: boolean,
    readonly dialect: Dialect,
    readonly clockOffsetMs: number | undefined,
  ) {}

  async pipeline(requests: readonly Request[]): Promise<RawReply[]> {
    if (!this.isAsking) return await this.link.pipeline(requests, this.database);
    const asking = requests.flatMap((request) => [["ASKING"], request]);
    return (await this.link.pipeline(asking, this.database)).filter((_, i) => i % 2 === 1);
  }

  /** PTTL is the fallback for Redis 6. Its expiries are late by the time that the reply takes. */
  get expiryCommand(): "PEXPIRETIME" | "PTTL" {
    return this.dialect.hasExpireTime ? "PEXPIRETIME" : "PTTL";
  }

  /** Returns the reply to `expiryCommand` for each key, and that command. */
  async expiries(keys: readonly Uint8Array[]): Promise<{ command: string; replies: RawReply[] }> {
    const command = this.expiryCommand;
    const replies = await this.pipeline(keys.map((key) => [command, key]));
    if (command === "PTTL" || !replies.some(isRefusal)) return { command, replies };
    this.dialect.hasExpireTime = false;
    return await this.expiries(keys);
  }

  /** Returns the estimated bytes of each value. A key that causes an error gets a guess. */
  async sizes(keys: readonly Uint8Array[]): Promise<number[]> {
    if (this.dialect.hasMemoryUsage) {
      const replies = await this.pipeline(keys.map((key) => ["MEMORY", "USAGE", key, "SAMPLES", SAMPLES]));
      if (!replies.some(isRefusal))
        return replies.map((reply) => (isError(reply) ? GUESSED_BYTES : Number(reply)));
      this.dialect.hasMemoryUsage = false;
    }
    const types = await this.pipeline(keys.map((key) => ["TYPE", key]));
    const lengths = await this.pipeline(
      keys.map((key, i) => [LENGTH_COMMANDS[String(types[i]) as PiecesType] ?? "EXISTS", key]),
    );
    return lengths.map((length, i) => {
      if (typeof length !== "number") return GUESSED_BYTES;
      return types[i] === "string" ? length : length * GUESSED_BYTES;
    });
  }
}

/**
 * Converts the reply to PEXPIRETIME or PTTL of an existing key to a time on the server's clock.
 * @param offsetMs the server's clock minus this machine's
 */
export function expireAtOf(command: string, reply: number, offsetMs = 0): number | undefined {
  if (reply < 0) return undefined;
  // A larger number would be written with an exponent, or be rounded out of the range of a 64-bit integer.
  return Math.min(command === "PTTL" ? nowMs() + offsetMs + reply : reply, Number.MAX_SAFE_INTEGER);
}

/** Returns true if two replies to PEXPIRETIME or PTTL, at most `elapsedMs` apart, describe the same expiry. */
export function isSameExpiry(command: string, first: number, second: number, elapsedMs: number): boolean {
  if (command !== "PTTL" || first < 0 || second < 0) return first === second;
  return second <= first && first - second <= elapsedMs + 2;
}
