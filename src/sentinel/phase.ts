// The phases of a Sentinel failover, as a union in which each phase has only its own fields.
import type { Address, Master, Replica } from "./instance.ts";

export type Failover =
  | { readonly phase: "none" }
  /**
   * This sentinel is collecting votes. A forced failover (SENTINEL FAILOVER) needs no votes, and the master
   * need not be down.
   */
  | {
      readonly phase: "electing";
      readonly epoch: number;
      readonly isForced: boolean;
      /**
       * True once votes have been requested from the other sentinels. This happens only after this sentinel's
       * own vote is on disk.
       */
      readonly isRequestSent: boolean;
      readonly sinceMs: number;
    }
  /**
   * A replica is selected but has not reported the master role yet. `isRequestSent` is true once SLAVEOF NO
   * ONE was sent.
   */
  | {
      readonly phase: "promoting";
      readonly epoch: number;
      readonly isForced: boolean;
      readonly replica: Replica;
      readonly isRequestSent: boolean;
      readonly sinceMs: number;
    }
  /**
   * The promotion is confirmed, and the other replicas are being reconfigured. The failover can no longer be
   * aborted.
   */
  | {
      readonly phase: "promoted";
      readonly epoch: number;
      readonly isForced: boolean;
      readonly replica: Replica;
      readonly sinceMs: number;
    };

/** Returns the phase's name for the `failover-state` field of SENTINEL MASTER. */
export function failoverState(failover: Failover): string {
  switch (failover.phase) {
    case "none":
      return "none";
    case "electing":
      return "wait_start";
    case "promoting":
      return failover.isRequestSent ? "wait_promotion" : "send_slaveof_noone";
    case "promoted":
      return "reconf_slaves";
    default:
      return failover satisfies never;
  }
}

/**
 * Returns the master's effective address. Once a promotion is confirmed, this is the promoted replica's
 * address.
 */
export const currentAddress = ({ address, failover }: Master): Address =>
  failover.phase === "promoted" ? failover.replica.address : address;

export const isPromoted = (replica: Replica): boolean => {
  const { failover } = replica.master;
  return "replica" in failover && failover.replica === replica;
};
