// `slotmesh chaos restart --lose-data` simulates a data loss: the node deletes its files, and no replica takes over.

/** The supervisor's start message for such a node. */
export const SIMULATE_DATA_LOSS = "simulate-data-loss";
