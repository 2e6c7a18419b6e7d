// What the time series commands need from the server.
import type { User } from "../acl/users.ts";
import type { DefaultRule, SeriesSettings, Steps } from "../engine/series/model.ts";
import type { Reading } from "../engine/series/reading.ts";
import type { SeriesStore } from "../engine/series/store.ts";
import type { Reply } from "../resp/reply.ts";
import type { Client } from "./client.ts";

/** Takes its views at once, and returns the steps that produce the RESP reply. May throw a ReplyError. */
export type Query = (reading: Reading) => Steps<Uint8Array>;

/** The commands that select series by their labels. */
export const LABEL_COMMANDS = [
  "ts.mget",
  "ts.mrange",
  "ts.mrevrange",
  "ts.queryindex",
  "ts.querylabels",
] as const;
export type LabelCommand = (typeof LABEL_COMMANDS)[number];

/** The user and the slots for which a node selects series. */
export interface Scope {
  readonly user: User;
  readonly database: number;
  /** Default: all slots. */
  readonly slots?: Uint8Array;
}

export interface TimeSeries {
  readonly store: SeriesStore;
  /** The `ts-*` directives. */
  readonly defaults: SeriesSettings;
  readonly defaultRules: readonly DefaultRule[];
  /** Replies to a query. If the query takes long and the client can wait, other clients are served meanwhile. */
  run(client: Client, query: Query, reply: Reply): void;
  /** Replies for the series of all shards. `words` are the arguments after the command's name. */
  runForLabels(client: Client, command: LabelCommand, words: readonly string[], reply: Reply): void;
  /** REPLCONF SERIES, the request of another node of the cluster. */
  serve(client: Client, words: readonly string[], reply: Reply): void;
}
