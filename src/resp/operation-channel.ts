// An operation such as `slotmesh drain` announces itself by subscribing to a channel, so the announcement ends with
// its process. INFO shows the number of operations, because a host's user may lack the Pub/Sub commands.

/** Also the client name of an operation. A proxy, which subscribes on behalf of any client, lacks that name. */
export const OPERATION_CHANNEL = "__slotmesh__:operation";
/** The field in INFO's Stats section. It is absent without an operation. */
export const OPERATIONS_FIELD = "slotmesh_operations";
