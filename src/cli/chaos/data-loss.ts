// `slotmesh chaos restart` simulates a data loss, which a restarted master would normally prevent with a failover.

/** The supervisor's start message for such a node. */
export const SIMULATE_DATA_LOSS = "simulate-data-loss";
