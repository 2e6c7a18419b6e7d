// The server's part of the time series commands: the directives, the scheduling of queries, and the decision whether a
// selection by labels runs on this node alone or on all shards.
import type { Users } from "../../acl/users.ts";
import { byteText, bytesOf } from "../../base/byte-text.ts";
import { servesAllSlots } from "../../cluster/shard-queries/shard-slots.ts";
import type { Client } from "../../commands/client.ts";
import { writeMatches } from "../../commands/series/listing.ts";
import { findMatches, type Match } from "../../commands/series/matches.ts";
import { Output } from "../../commands/series/output.ts";
import { parseSelection, type Selection } from "../../commands/series/selection.ts";
import { destinationKeyOf, MAX_POLICY_KEY_BYTES } from "../../commands/series/writes.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { LabelCommand, Query, TimeSeries } from "../../commands/time-series.ts";
import type { Config } from "../../config/config.ts";
import { LOOKUP_PEEK } from "../../engine/keys.ts";
import { type DefaultRule, type SeriesSettings, type Steps, widthOf } from "../../engine/series/model.ts";
import type { SeriesStore } from "../../engine/series/store.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import type { Response } from "../../search/cluster/messages.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { connectionOf } from "../connections/client.ts";
import type { Peers } from "../peers/peers.ts";
import type { BlockedClients, LateReply } from "../pubsub/blocked-clients.ts";
import { nameOf } from "../search/cluster/access.ts";
import { replyWhenDone } from "../search/deferred-reply.ts";
import { Collection } from "./coordinator.ts";
import type { Jobs } from "./jobs.ts";
import type { SeriesRequest } from "./messages.ts";
import type { SeriesShard } from "./shard.ts";

const NEEDS_ALL_SLOTS = new ReplyError(
  "ERR in a cluster, a transaction or a script can select time series by labels only on a master that serves all slots",
);
const NEEDS_CLUSTER = new ReplyError("ERR REPLCONF SERIES needs cluster mode");

export interface ClusterSeries {
  readonly cluster: Cluster;
  readonly peers: Peers<SeriesRequest, Response>;
  readonly shard: SeriesShard;
}

interface SeriesParts {
  readonly blockedClients: BlockedClients;
  /** Undefined when cluster mode is off. */
  readonly clustered: ClusterSeries | undefined;
  /** The commands under their original names. */
  readonly commands: CommandTable;
  readonly config: Config;
  readonly jobs: Jobs;
  readonly store: SeriesStore;
  readonly users: Users;
}

function replyOf(result: Uint8Array | ReplyError): LateReply {
  if (!(result instanceof ReplyError)) return result;
  return () => {
    throw result;
  };
}

export class NodeSeries implements TimeSeries {
  constructor(private readonly parts: SeriesParts) {}

  get store(): SeriesStore {
    return this.parts.store;
  }

  get defaults(): SeriesSettings {
    const { config } = this.parts;
    return {
      retentionMs: BigInt(config.text("ts-retention-policy")),
      isCompressed: config.value("ts-encoding") === "compressed",
      chunkBytes: config.number("ts-chunk-size-bytes"),
      policy: config.value("ts-duplicate-policy"),
      ignoredTimeMs: BigInt(config.text("ts-ignore-max-time-diff")),
      ignoredValue: config.number("ts-ignore-max-val-diff"),
      labels: [],
    };
  }

  get defaultRules(): readonly DefaultRule[] {
    return this.parts.config.value("ts-compaction-policy");
  }

  /** @param mayCreate true to include the destinations that a missing key would get */
  eachLinkedKey(key: Slice, mayCreate: boolean, visit: (key: Slice) => void): void {
    const { store } = this;
    const entry = store.find(key, LOOKUP_PEEK);
    if (entry !== undefined) return store.eachLinkedKey(entry, visit);
    if (!mayCreate || key.length > MAX_POLICY_KEY_BYTES) return;
    for (const rule of this.defaultRules) {
      const name = byteText(store.memory.bytes, key.ptr, key.ptr + key.length);
      visit(store.scratch.copyIn(bytesOf(destinationKeyOf(name, rule))));
    }
  }

  run(client: Client, query: Query, reply: Reply): void {
    // Between the steps, an invalidation would overtake the reply, and the client would cache outdated samples.
    if (client.tracking !== undefined) return reply.raw(this.parts.jobs.runWhole(query));
    this.#runInSteps(client, query, reply);
  }

  #runInSteps(client: Client, query: Query, reply: Reply): void {
    const { blockedClients, jobs } = this.parts;
    if (client.cannotBlock) return reply.raw(jobs.runWhole(query));
    replyWhenDone(blockedClients, connectionOf(client), reply, (done) =>
      jobs.start(query, (result) => done(replyOf(result))),
    );
  }

  runForLabels(client: Client, command: LabelCommand, words: readonly string[], reply: Reply): void {
    const { clustered, commands } = this.parts;
    const selection = parseSelection(command, words);
    const { user, database } = client;
    const state = clustered?.cluster.state;
    if (state !== undefined && database === 0 && !state.solo && !servesAllSlots(state)) {
      if (client.cannotBlock) throw NEEDS_ALL_SLOTS;
      return this.#runOnAllShards(
        client,
        { command, words, user: nameOf(this.parts.users, user) },
        selection,
        reply,
      );
    }
    const query: Query = (reading) => {
      const matching = findMatches(reading, commands.named(command)!, selection, { user, database });
      return writeLater(new Output(reading, reply.protocol), selection, matching);
    };
    this.#runInSteps(client, query, reply);
  }

  serve(client: Client, words: readonly string[], reply: Reply): void {
    const { clustered } = this.parts;
    if (clustered === undefined) throw NEEDS_CLUSTER;
    clustered.shard.serve(connectionOf(client), words, reply);
  }

  #runOnAllShards(
    client: Client,
    request: Omit<SeriesRequest, "slots">,
    selection: Selection,
    reply: Reply,
  ): void {
    const { blockedClients, clustered, jobs } = this.parts;
    const { cluster, peers } = clustered!;
    const { protocol } = reply;
    const width =
      selection.kind === "samples" && selection.range !== undefined ? widthOf(selection.range) : 1;
    replyWhenDone(blockedClients, connectionOf(client), reply, (done) => {
      let abandon = (): void => collection.stop();
      const collection = new Collection({ peers, state: cluster.state }, request, width, (matches) => {
        if (matches instanceof ReplyError) return done(replyOf(matches));
        const query: Query = (reading) => writeMatches(new Output(reading, protocol), selection, matches);
        abandon = jobs.start(query, (result) => done(replyOf(result)));
      });
      collection.beginRound();
      return () => abandon();
    });
  }
}

function* writeLater(output: Output, selection: Selection, matching: Steps<Match[]>): Steps<Uint8Array> {
  return yield* writeMatches(output, selection, yield* matching);
}
