// The configuration of one random run with a bucket.
import type { Random } from "../../../support/random.ts";
import type { Directives } from "../server.ts";

export interface Profile {
  readonly machineCount: number;
  readonly holdsReplies: boolean;
  readonly survivesPowerLoss: boolean;
  /** A suspension hides time from the monotonic clock, so such a run never sets a wall clock back. */
  readonly hasSuspensions: boolean;
  readonly leaseMs: number;
  readonly retentionMs: number;
  readonly directives: Directives;
}

export function pickProfile(random: Random): Profile {
  const policy = random.pick(["always", "everysec", "no"]);
  const holdsReplies = random.chance(0.5);
  const [leaseMs, retentionSeconds] = [random.pick([1000, 1000, 2000]), random.pick([1, 2, 4, 1000])];
  return {
    machineCount: random.between(2, 3),
    holdsReplies,
    survivesPowerLoss: policy === "always",
    hasSuspensions: random.chance(0.3),
    leaseMs,
    retentionMs: retentionSeconds * 1000,
    directives: {
      appendfsync: policy,
      "bucket-hold-replies": holdsReplies ? "yes" : "no",
      "bucket-takeover": random.chance(0.85) ? "yes" : "no",
      "bucket-lease-time": leaseMs,
      "bucket-retention": retentionSeconds,
      "auto-aof-rewrite-min-size": random.pick([2000, 20_000]),
      "aof-use-rdb-preamble": random.chance(0.8) ? "yes" : "no",
      "busy-reply-threshold": 20,
      rdbcompression: "no",
    },
  };
}
