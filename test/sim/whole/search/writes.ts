// Random requests that create, change, move and delete documents.
import type { Random } from "../../../support/random.ts";
import type { Argument } from "../../../support/resp.ts";
import type { Documents } from "./documents.ts";
import { bytesOf } from "./scan.ts";
import { ATTRIBUTES, type Schema } from "./schemas.ts";

export type Request = readonly Argument[];

/**
 * The test advances the clocks by this many seconds at a time. A time to live ends halfway through such a step, so
 * nothing expires between a search and the scan that checks it.
 */
export const CLOCK_STEP_SECONDS = 3600;

/** The errors of a write whose key is missing, or is of another type or shape. */
export const EXPECTED_ERRORS =
  /WRONGTYPE|wrong Redis type|no such key|are the same|not an? (integer|float)|at the root|not exist|doesn't exist|Existing key|out of range/i;

const COPY_BY_RESTORE = `
local payload = redis.call('DUMP', KEYS[1])
if payload then redis.call('RESTORE', KEYS[2], ARGV[1], payload, 'REPLACE') end`;

const CALL = "return redis.call(unpack(ARGV))";

export class Writes {
  constructor(
    private readonly random: Random,
    private readonly documents: Documents,
  ) {}

  /** Returns requests that replace a key of any type with a new document. */
  replacement(): Request[] {
    const { random, documents } = this;
    const keyType = random.pick(["HASH", "JSON"] as const);
    const key = this.#key(keyType);
    return [
      ["DEL", key],
      keyType === "HASH" ? ["HSET", key, ...documents.hash()] : ["JSON.SET", key, "$", documents.json()],
    ];
  }

  /** Returns the requests of one random change. */
  change(): Request[] {
    const { random } = this;
    const several = (): Request[] => Array.from({ length: random.between(1, 4) }, () => this.#request());
    return random.weighted<Request[]>([
      [5, () => this.replacement()],
      [12, () => [this.#request()]],
      [1, () => [["MULTI"], ...several(), ["EXEC"]]],
      [1, () => [["EVAL", CALL, 0, ...this.#request()]]],
      [
        1,
        () => [["EVAL", COPY_BY_RESTORE, 2, this.#key(), this.#key(), random.pick([0, this.#ttl() * 1000])]],
      ],
      // Only database 0 is indexed.
      [1, () => [["SELECT", 1], ...this.replacement(), ["SELECT", 0]]],
      [
        1,
        () => [
          ["SELECT", 1],
          ["MOVE", this.#key(), 0],
          ["COPY", this.#key(), this.#key(), "DB", 0, "REPLACE"],
          ["SELECT", 0],
        ],
      ],
    ]);
  }

  /** Returns a request that makes a key or a hash field expire in the next step of the clocks. */
  expiry(): Request {
    const ttl = CLOCK_STEP_SECONDS / 2;
    return this.random.chance(0.5)
      ? ["EXPIRE", this.#key(), ttl]
      : ["HEXPIRE", this.#key("HASH"), ttl, "FIELDS", 1, this.random.pick(ATTRIBUTES)];
  }

  #request(): Request {
    return this.random.weighted([
      [3, () => this.#hashRequest(this.#key("HASH"))],
      [3, () => this.#jsonRequest(this.#key("JSON"))],
      [2, () => this.#keyRequest(this.#key())],
    ]);
  }

  #hashRequest(key: Buffer): Request {
    const { random, documents } = this;
    const attribute = random.pick(ATTRIBUTES);
    const [pair, named] = [
      [attribute, documents.hashValue(attribute)],
      ["FIELDS", 1, attribute],
    ];
    return random.pick<Request>([
      ["HSET", key, ...pair],
      ["HSET", key, "note", documents.tag()],
      ["HSET", key, "note", documents.tag(), ...pair],
      ["HDEL", key, "note"],
      ["HINCRBY", key, "views", 1],
      ["HMSET", key, ...documents.hash()],
      ["HSETNX", key, ...pair],
      ["HDEL", key, attribute],
      ["HDEL", key, "note", "views", ...ATTRIBUTES],
      ["HGETDEL", key, ...named],
      ["HINCRBY", key, "price", 1],
      ["HINCRBYFLOAT", key, "sizes", 0.25],
      ["HSETEX", key, "EX", this.#ttl(), "FIELDS", 1, ...pair],
      ["HEXPIRE", key, this.#ttl(), ...named],
      ["HEXPIRE", key, this.#ttl(), "FIELDS", ATTRIBUTES.length + 1, "note", ...ATTRIBUTES],
      ["HEXPIRE", key, 0, ...named],
      ["HGETEX", key, "EX", this.#ttl(), ...named],
      ["HPERSIST", key, ...named],
    ]);
  }

  #jsonRequest(key: Buffer): Request {
    const { random, documents } = this;
    const attribute = random.pick(ATTRIBUTES);
    const [path, value] = [`$.${attribute}`, JSON.stringify(documents.jsonValue(attribute))];
    const tag = JSON.stringify(documents.tag());
    return random.pick<Request>([
      ["JSON.SET", key, path, value],
      ["JSON.SET", key, "$", documents.json()],
      ["JSON.SET", key, "$.tags[0]", tag],
      ["JSON.SET", key, "$.note", tag],
      ["JSON.MSET", key, "$", documents.json(), this.#key(), "$", documents.json()],
      ["JSON.MERGE", key, "$", `{"${attribute}":${value}}`],
      ["JSON.DEL", key, random.pick([path, path, "$", "$.tags[0]"])],
      ["JSON.CLEAR", key, random.pick(["$", "$.tags", "$.price", "$.sizes"])],
      ["JSON.NUMINCRBY", key, random.pick(["$.price", "$.sizes[*]"]), 1],
      ["JSON.NUMMULTBY", key, "$.price", -1],
      ["JSON.STRAPPEND", key, "$.title", JSON.stringify(` ${documents.word()}`)],
      ["JSON.ARRAPPEND", key, "$.tags", tag],
      ["JSON.ARRINSERT", key, "$.sizes", 0, documents.number()],
      ["JSON.ARRPOP", key, random.pick(["$.tags", "$.body", "$.sizes"])],
      ["JSON.ARRTRIM", key, "$.tags", 1, 2],
    ]);
  }

  #keyRequest(key: Buffer): Request {
    const other = this.#key();
    return this.random.pick<Request>([
      ["DEL", key, other],
      ["UNLINK", key],
      ["RENAME", key, other],
      ["RENAMENX", key, other],
      ["COPY", key, other],
      ["COPY", key, other, "REPLACE"],
      ["MOVE", key, 1],
      ["SET", key, "a string"],
      ["SUNIONSTORE", key, "no such set"],
      ["EXPIRE", key, this.#ttl()],
      ["EXPIRE", key, this.#ttl(), "LT"],
      ["PEXPIREAT", key, 1],
      ["PERSIST", key],
    ]);
  }

  #key(keyType?: Schema["keyType"]): Buffer {
    return bytesOf(this.documents.key(keyType));
  }

  #ttl(): number {
    return (this.random.below(3) + 0.5) * CLOCK_STEP_SECONDS;
  }
}
