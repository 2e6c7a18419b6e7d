// Command table entries for the Pub/Sub commands, covering channels, patterns and shard channels.
import { family, keyAt, keysFrom } from "../family.ts";
import type { Command } from "../row.ts";
import * as pubsub from "./messages.ts";

/** Fields shared by all subscribe and unsubscribe commands. */
const subscribing = {
  flags: ["pubsub", "noscript", "loading", "stale"],
  whileSubscribed: true,
} as const satisfies Partial<Command>;

const publishing = {
  channels: "first",
  arity: 3,
  flags: ["pubsub", "loading", "stale", "fast", "may_replicate"],
} as const satisfies Partial<Command>;

const introspection = { flags: ["pubsub", "loading", "stale"] } as const satisfies Partial<Command>;

const pubsubRow: Command = {
  name: "pubsub",
  arity: -2,
  flags: [],
  since: "2.8.0",
  complexity: "Depends on subcommand.",
  summary: "Groups the subcommands that inspect Pub/Sub subscriptions.",
  subcommands: [
    {
      ...introspection,
      name: "channels",
      arity: -2,
      since: "2.8.0",
      complexity:
        "O(N) where N is the number of active channels, and assuming constant time pattern matching (relatively short channels and patterns)",
      syntax: "[pattern]",
      summary: "Lists the channels that have subscribers.",
      run: pubsub.channels,
    },
    {
      name: "help",
      arity: 2,
      flags: ["loading", "stale"],
      since: "6.2.0",
      complexity: "O(1)",
      categories: ["-pubsub"],
      summary: "Lists the subcommands of PUBSUB.",
      run: pubsub.help,
    },
    {
      ...introspection,
      name: "numpat",
      arity: 2,
      since: "2.8.0",
      complexity: "O(1)",
      summary: "Counts the patterns that have subscribers.",
      run: pubsub.numpat,
    },
    {
      ...introspection,
      name: "numsub",
      arity: -2,
      since: "2.8.0",
      complexity: "O(N) for the NUMSUB subcommand, where N is the number of requested channels",
      syntax: "[channel...]",
      summary: "Counts the subscribers of channels.",
      run: pubsub.numsub,
    },
    {
      ...introspection,
      name: "shardchannels",
      arity: -2,
      since: "7.0.0",
      complexity:
        "O(N) where N is the number of active shard channels, and assuming constant time pattern matching (relatively short shard channels).",
      syntax: "[pattern]",
      summary: "Lists the shard channels that have subscribers.",
      run: pubsub.shardChannels,
    },
    {
      ...introspection,
      name: "shardnumsub",
      arity: -2,
      since: "7.0.0",
      complexity: "O(N) for the SHARDNUMSUB subcommand, where N is the number of requested shard channels",
      syntax: "[shardchannel...]",
      summary: "Counts the subscribers of shard channels.",
      run: pubsub.shardNumsub,
    },
  ],
};

export const pubsubFamily = family("pubsub", [
  {
    ...subscribing,
    name: "psubscribe",
    inRedis8: "denyoom",
    channels: "patterns",
    sentinel: true,
    arity: -2,
    since: "2.0.0",
    complexity: "O(N) where N is the number of patterns the client is already subscribed to.",
    syntax: "pattern(pattern)...",
    summary: "Subscribes to all channels that match glob patterns.",
    run: pubsub.psubscribe,
  },
  {
    ...publishing,
    name: "publish",
    sentinel: true,
    since: "2.0.0",
    complexity:
      "O(N+M) where N is the number of clients subscribed to the receiving channel and M is the total number of subscribed patterns (by any client).",
    syntax: "channel message",
    summary: "Sends a message to the subscribers of a channel.",
    run: pubsub.publish,
  },
  pubsubRow,
  {
    ...subscribing,
    name: "punsubscribe",
    sentinel: true,
    arity: -1,
    since: "2.0.0",
    complexity:
      "O(N+M) where N is the number of patterns the client is already subscribed and M is the number of total patterns subscribed in the system (by any client).",
    syntax: "[pattern...]",
    summary: "Unsubscribes from the given patterns, or from all patterns.",
    run: pubsub.punsubscribe,
  },
  {
    ...publishing,
    name: "spublish",
    keys: [keyAt(1, "not_key")],
    since: "7.0.0",
    complexity: "O(N) where N is the number of clients subscribed to the receiving shard channel.",
    syntax: "shardchannel message",
    summary: "Sends a message to the subscribers of a shard channel.",
    run: pubsub.spublish,
  },
  {
    ...subscribing,
    name: "ssubscribe",
    inRedis8: "denyoom",
    channels: "all",
    arity: -2,
    keys: [keysFrom(1, -1, 1, "not_key")],
    since: "7.0.0",
    complexity: "O(N) where N is the number of shard channels to subscribe to.",
    syntax: "shardchannel...",
    summary: "Subscribes to shard channels.",
    run: pubsub.ssubscribe,
  },
  {
    ...subscribing,
    name: "subscribe",
    inRedis8: "denyoom",
    channels: "all",
    sentinel: true,
    arity: -2,
    since: "2.0.0",
    complexity: "O(N) where N is the number of channels to subscribe to.",
    syntax: "channel...",
    summary: "Subscribes to channels.",
    run: pubsub.subscribe,
  },
  {
    ...subscribing,
    name: "sunsubscribe",
    arity: -1,
    keys: [keysFrom(1, -1, 1, "not_key")],
    since: "7.0.0",
    complexity: "O(N) where N is the number of clients already subscribed to a shard channel.",
    syntax: "[shardchannel...]",
    summary: "Unsubscribes from the given shard channels, or from all shard channels.",
    run: pubsub.sunsubscribe,
  },
  {
    ...subscribing,
    name: "unsubscribe",
    sentinel: true,
    arity: -1,
    since: "2.0.0",
    complexity: "O(N) where N is the number of clients already subscribed to a channel.",
    syntax: "[channel...]",
    summary: "Unsubscribes from the given channels, or from all channels.",
    run: pubsub.unsubscribe,
  },
]);
