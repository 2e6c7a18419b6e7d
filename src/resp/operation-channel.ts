// An operation such as `slotmesh drain` announces itself by subscribing to a channel, so the announcement ends with
// its process. INFO shows the number of subscribers, because a host's user may lack the Pub/Sub commands.
export const OPERATION_CHANNEL = "__slotmesh__:operation";
/** The field in INFO's Stats section. It is absent without a subscriber. */
export const OPERATIONS_FIELD = "slotmesh_operations";
