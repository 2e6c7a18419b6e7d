// A driver sends one load to a server: with the generator, with redis-benchmark or with a client library.
import type { Scope } from "../../test/support/cleanup.ts";
import { Replay, type ReplayOptions } from "../generator/replay.ts";
import type { Timing } from "../generator/timing.ts";
import { randomTrack, type Track } from "../generator/tracks.ts";

export interface Traffic {
  readonly port: number;
  readonly clients: number;
  readonly pipeline: number;
  /** The exclusive upper bound of random numbers. */
  readonly range: number;
}

/** Sends a number of requests, which is a multiple of the pipeline depth, and waits for all replies. */
export type Sender = (requests: number) => Timing | Promise<Timing>;

/** Prepares a load for one server. Its connections stay open until the scope closes. */
export type Driver = (scope: Scope, traffic: Traffic) => Sender | Promise<Sender>;

interface GeneratorOptions extends ReplayOptions {
  /** Requests per second, sent without waiting for replies. Default: each client waits for its replies. */
  readonly rate?: number;
}

/** Runs the generator with one track that all clients share. */
export function trackDriver(trackOf: (traffic: Traffic) => Track, options: GeneratorOptions = {}): Driver {
  return (scope, traffic) => {
    const track = trackOf(traffic);
    const tracks = Array.from({ length: traffic.clients }, () => track);
    const replay = new Replay(scope, traffic.port, tracks, options);
    return (requests) => {
      Bun.gc(true); // no collection of earlier garbage may start during the run
      const usageBefore = process.cpuUsage();
      const { rate } = options;
      const timing =
        rate === undefined ? replay.saturate(requests, traffic.pipeline) : replay.pace(requests, rate);
      const { user, system } = process.cpuUsage(usageBefore);
      return { ...timing, generatorUs: (user + system) / requests };
    };
  };
}

interface Exchange extends GeneratorOptions {
  /** The commands of one request. */
  readonly commands: readonly (readonly string[])[];
  /** The character before the first digit of a random number. Default: "0". */
  readonly padding?: string;
}

/** For the loads that redis-benchmark cannot send: a fixed rate, transactions, subscribers, and connections that stay open. */
export function generator(exchange: Exchange): Driver {
  return trackDriver((traffic) => randomTrack(exchange.commands, traffic, exchange.padding), exchange);
}
