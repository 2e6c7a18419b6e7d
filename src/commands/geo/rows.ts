// Command table entries for the geospatial commands. A geospatial index is a sorted set whose scores are
// geohashes. All these commands run in the engine (the WebAssembly module).
import { engine } from "../../engine/exports.ts";
import { family, keyAt, keysAfter } from "../family.ts";
import type { KeyFinder } from "../key-finders.ts";
import type { KeySpec } from "../keyspec.ts";

const UNIT = "unit(M | KM | FT | MI)";
const WITH_OPTIONS = "[WITHCOORD] [WITHDIST] [WITHHASH]";
const ORDER = "[order(ASC | DESC)]";
const POLYGON =
  "polygon(BYPOLYGON num-vertices:integer vertices(longitude:double latitude:double)...) ^9.0.0";
const SHAPE = `from(FROMMEMBER member | FROMLONLAT fromlonlat(longitude:double latitude:double)) by(circle(BYRADIUS radius:double ${UNIT}) | box(BYBOX width:double height:double ${UNIT}) | ${POLYGON}) ${ORDER} [count-block(COUNT count [ANY])]`;
const STORE_OPTIONS = "[store(STORE storekey~key:key | STOREDIST storedistkey~key:key)]";
const AROUND_POINT = `key longitude:double latitude:double radius:double ${UNIT} ${WITH_OPTIONS} [count-block(COUNT count [ANY ^6.2.0])] ${ORDER}`;
const AROUND_MEMBER = `key member radius:double ${UNIT} ${WITH_OPTIONS} [count-block(COUNT count [ANY])] ${ORDER}`;

const UPPER_UNITS = ["7.0.0", "Units are case-insensitive."] as const;
const ANY_OPTION = ["6.2.0", "With `ANY`, the search stops as soon as it has `COUNT` matches."] as const;

const SEARCH_COMPLEXITY =
  "O(N+log(M)) if the grid cells that cover the shape contain N members and M of them match.";
const RADIUS_COMPLEXITY =
  "O(N+log(M)) if the index has M members and N of them lie in the box around the circle.";

/**
 * Returns the key specs of GEORADIUS and GEORADIUSBYMEMBER. The search for STORE and STOREDIST starts at
 * argument `from`.
 */
const storedKeys = (from: number): readonly KeySpec[] => [
  keyAt(1, "RO", "access"),
  keysAfter("STORE", from, [0, 1, 0], "OW", "update"),
  keysAfter("STOREDIST", from, [0, 1, 0], "OW", "update"),
];

/**
 * Finds the source key and the key of the last STORE or STOREDIST option. Options start at argument 5 at the
 * earliest.
 */
const findSourceAndStoreKeys: KeyFinder = (words, found) => {
  let stored = 0;
  for (let at = 5; at + 1 < words.count; at++)
    if (words.is(at, "STORE") || words.is(at, "STOREDIST")) stored = ++at;
  found.add(1, ["RO", "access"]);
  if (stored !== 0) found.add(stored, ["OW", "update"]);
  return true;
};

export const geospatial = family("geo", [
  {
    name: "geoadd",
    arity: -5,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "RW", "update")],
    since: "3.2.0",
    complexity: "O(log(N)) per member, in a sorted set of N members.",
    summary: "Adds members to a geospatial index, or updates their coordinates.",
    syntax:
      "key [condition(NX | XX) ^6.2.0] [change=CH ^6.2.0] data(longitude:double latitude:double member)...",
    history: [["6.2.0", "`NX` and `XX` make the write conditional, and `CH` counts updates too."]],
    run: engine.geoadd,
  },
  {
    name: "geodist",
    arity: -4,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "3.2.0",
    complexity: "O(1)",
    summary: "Measures how far apart two members are.",
    syntax: `key member1 member2 [${UNIT}]`,
    run: engine.geodist,
  },
  {
    name: "geohash",
    arity: -2,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "3.2.0",
    complexity: "O(1) per member.",
    summary: "Returns the positions of members as standard geohash strings.",
    syntax: "key [member...]",
    run: engine.geohash,
  },
  {
    name: "geopos",
    arity: -2,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "3.2.0",
    complexity: "O(1) per member.",
    summary: "Returns the stored coordinates of each given member.",
    syntax: "key [member...]",
    run: engine.geopos,
  },
  {
    name: "georadius",
    arity: -6,
    flags: ["write", "denyoom"],
    keys: storedKeys(6),
    findKeys: findSourceAndStoreKeys,
    since: "3.2.0",
    complexity: RADIUS_COMPLEXITY,
    summary: "Returns or stores the members within a radius of a point.",
    syntax: `${AROUND_POINT} ${STORE_OPTIONS}`,
    history: [ANY_OPTION, UPPER_UNITS],
    deprecated: {
      since: "6.2.0",
      replacedBy: "`GEOSEARCH` or `GEOSEARCHSTORE` using `BYRADIUS`",
    },
    run: engine.georadius,
  },
  {
    name: "georadius_ro",
    arity: -6,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "3.2.10",
    complexity: RADIUS_COMPLEXITY,
    summary: "Returns the members within a radius of a point.",
    syntax: AROUND_POINT,
    history: [ANY_OPTION, UPPER_UNITS],
    deprecated: { since: "6.2.0", replacedBy: "`GEOSEARCH` using `BYRADIUS`" },
    run: engine.georadiusRo,
  },
  {
    name: "georadiusbymember",
    arity: -5,
    flags: ["write", "denyoom"],
    keys: storedKeys(5),
    findKeys: findSourceAndStoreKeys,
    since: "3.2.0",
    complexity: RADIUS_COMPLEXITY,
    summary: "Returns or stores the members within a radius of another member.",
    syntax: `${AROUND_MEMBER} ${STORE_OPTIONS}`,
    history: [ANY_OPTION, UPPER_UNITS],
    deprecated: {
      since: "6.2.0",
      replacedBy: "`GEOSEARCH` or `GEOSEARCHSTORE` using `FROMMEMBER` and `BYRADIUS`",
    },
    run: engine.georadiusbymember,
  },
  {
    name: "georadiusbymember_ro",
    arity: -5,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "3.2.10",
    complexity: RADIUS_COMPLEXITY,
    summary: "Returns the members within a radius of another member.",
    syntax: AROUND_MEMBER,
    deprecated: {
      since: "6.2.0",
      replacedBy: "`GEOSEARCH` using `FROMMEMBER` and `BYRADIUS`",
    },
    history: [ANY_OPTION, UPPER_UNITS],
    run: engine.georadiusbymemberRo,
  },
  {
    name: "geosearch",
    arity: -7,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "6.2.0",
    complexity: SEARCH_COMPLEXITY,
    summary: "Returns the members within a circle, a box or a polygon.",
    syntax: `key ${SHAPE} ${WITH_OPTIONS}`,
    history: [UPPER_UNITS],
    run: engine.geosearch,
  },
  {
    name: "geosearchstore",
    arity: -8,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "OW", "update"), keyAt(2, "RO", "access")],
    since: "6.2.0",
    complexity: SEARCH_COMPLEXITY,
    summary: "Stores the members within a circle, a box or a polygon, with their positions or distances.",
    syntax: `destination:key source:key ${SHAPE} [STOREDIST]`,
    history: [UPPER_UNITS],
    run: engine.geosearchstore,
  },
]);
