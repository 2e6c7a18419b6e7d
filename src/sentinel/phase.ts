// What follows from the phase of a Sentinel failover (`Failover`).
import type { Address, Failover, Master, Replica } from "./instance.ts";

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
