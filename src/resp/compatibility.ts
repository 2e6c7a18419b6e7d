// The replies that depend on the `compat-version` directive. docs/compatibility.md is generated from the
// table in this file, and a test runs each row's example against slotmesh, Redis 7.0 and Redis 8.8.

/** A value of the `compat-version` directive. */
export type CompatVersion = "7.0" | "8";

/**
 * The Redis version that slotmesh is compatible with. HELLO, INFO and RDB files report it as the server
 * version.
 */
export const REDIS_VERSION = "7.0.15";

/**
 * A reply that Redis 8 changed. `v7` and `v8` are excerpts of the example's last reply, in which spaces
 * separate the elements and a null is `(nil)`. An empty excerpt means that the reply lacks the other excerpt.
 */
export interface Difference {
  /** Markdown. */
  readonly what: string;
  /** Inline requests for an empty server, separated by "; ". */
  readonly example: string;
  readonly v7: string;
  readonly v8: string;
  /** True if the example needs cluster mode. */
  readonly inCluster?: true;
}

/** The differences, by their heading in the documentation. */
export const DIFFERENCES = {
  Numbers: [],
  "Keys and strings": [],
  Collections: [],
  Streams: [],
  Server: [],
  Cluster: [],
  // Handlers throw the 7.0 error. In these rows, `v7` is the start of its text, which `errorText` replaces.
  "Reworded errors": [
    {
      what: "`CLUSTER MEET` with an invalid bus port",
      example: "CLUSTER MEET 127.0.0.1 1 x",
      v7: "ERR Invalid TCP bus port",
      v8: "ERR Invalid bus port",
      inCluster: true,
    },
    {
      what: "`CLUSTER MEET` with an invalid port",
      example: "CLUSTER MEET 127.0.0.1 x",
      v7: "ERR Invalid TCP base port",
      v8: "ERR Invalid base port",
      inCluster: true,
    },
  ],
} satisfies Record<string, readonly Difference[]>;

/** Returns the text of an error reply in the wording of `version`, given its text in Redis 7.0. */
export function errorText(text: string, version: CompatVersion): string {
  if (version === "7.0") return text;
  const row = DIFFERENCES["Reworded errors"].find(({ v7 }) => text.startsWith(v7));
  return row === undefined ? text : row.v8 + text.slice(row.v7.length);
}
