// The requests of an application: a cache, sessions, counters, tags and leaderboards. The commands come in
// random order, and about 60% of them read. The n-th most popular key of a type has 1/n of the first one's requests.
import { Random } from "../../test/support/random.ts";
import type { Argument } from "../../test/support/resp.ts";
import type { RequestOf } from "../feed.ts";
import { valueOf } from "../load.ts";

/** Every key has this prefix. */
export const KEY_PREFIX = "app:";

const SEED = 1;
const CACHED_BYTES = 200;
const FIELD_BYTES = 24;
/** The elements of each collection. */
const ELEMENTS = 10;
/** A prime above every key count. It scatters the popular keys, which are not neighbours in an application either. */
const STRIDE = 15_485_863;

/** Returns a request for a key. `element` is a random number below ELEMENTS. */
type Request = (key: string, element: number) => readonly Argument[];

interface KeyType {
  readonly name: string;
  /** The type's percentage of the keys. */
  readonly percent: number;
  readonly create: (key: string) => readonly Argument[];
  /** Each request, with its percentage of the mix. */
  readonly requests: readonly (readonly [percent: number, request: Request])[];
}

const elements = (element: (index: number) => readonly Argument[]): Argument[] =>
  Array.from({ length: ELEMENTS }, (_, i) => element(i)).flat();

const KEY_TYPES: readonly KeyType[] = [
  {
    name: "cache",
    percent: 60,
    create: (key) => ["SET", key, valueOf(0, CACHED_BYTES), "EX", 3600],
    requests: [
      [30, (key) => ["GET", key]],
      [7, (key, i) => ["SET", key, valueOf(i, CACHED_BYTES)]],
      [7, (key, i) => ["SET", key, valueOf(i, CACHED_BYTES), "EX", 3600]],
      [3, (key) => ["EXISTS", key]],
      [2, (key) => ["DEL", key]],
    ],
  },
  {
    name: "session",
    percent: 15,
    create: (key) => ["HSET", key, ...elements((i) => [`field${i}`, valueOf(i, FIELD_BYTES)])],
    requests: [
      [10, (key, i) => ["HGET", key, `field${i}`]],
      [4, (key) => ["HGETALL", key]],
      [7, (key, i) => ["HSET", key, `field${i}`, valueOf(i + 1, FIELD_BYTES)]],
      [4, (key) => ["EXPIRE", key, 3600]],
    ],
  },
  {
    name: "counter",
    percent: 10,
    create: (key) => ["INCR", key],
    requests: [[6, (key) => ["INCR", key]]],
  },
  {
    name: "tags",
    percent: 10,
    create: (key) => ["SADD", key, ...elements((i) => [`tag${i}`])],
    requests: [
      [7, (key, i) => ["SISMEMBER", key, `tag${i}`]],
      [3, (key, i) => ["SADD", key, `tag${i * 2}`]],
    ],
  },
  {
    name: "scores",
    percent: 5,
    create: (key) => ["ZADD", key, ...elements((i) => [i, `player${i}`])],
    requests: [
      [3, (key, i) => ["ZSCORE", key, `player${i}`]],
      [3, (key) => ["ZRANGE", key, 0, 4]],
      [4, (key, i) => ["ZINCRBY", key, 1, `player${i}`]],
    ],
  },
];

const keyOf = ({ name }: KeyType, index: number): string => `${KEY_PREFIX}${name}:${index}`;

/** For each percent of the keys: its type, and its position among the percents of that type. */
const KEY_PERCENTS = KEY_TYPES.flatMap((type) =>
  Array.from({ length: type.percent }, (_, i) => ({ type, i })),
);
const REQUEST_PERCENTS = KEY_TYPES.flatMap((type) =>
  type.requests.flatMap(([percent, request]) => Array.from({ length: percent }, () => ({ type, request }))),
);

export const createMixedKey: RequestOf = (index) => {
  const { type, i } = KEY_PERCENTS[index % 100]!;
  return type.create(keyOf(type, Math.floor(index / 100) * type.percent + i));
};

/** Yields `count` requests for the `keys` keys that `createMixedKey` has created. */
export function* mixedRequests(count: number, keys: number): Generator<readonly Argument[]> {
  const random = new Random(SEED);
  for (let i = 0; i < count; i++) {
    const { type, request } = random.pick(REQUEST_PERCENTS);
    const keysOfType = Math.floor(keys / 100) * type.percent;
    const rank = Math.floor(keysOfType ** random.unit());
    yield request(keyOf(type, (rank * STRIDE) % keysOfType), random.below(ELEMENTS));
  }
}
