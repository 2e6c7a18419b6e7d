// Limits the memory that all clients of this process occupy before they log in. A limit per connection is not
// enough, because a peer can open thousands of connections.

const BUDGET_BYTES = 16_777_216;
/** A client with no more than this does not count, so a flood cannot disconnect an ordinary handshake. */
const EXEMPT_BYTES = 2048;

export interface BudgetClient {
  /** Must close the connection. Called in a microtask, outside any fault domain. */
  onOverBudget(): void;
}

const charges = new Map<BudgetClient, number>();
/** The clients that are about to be closed. */
const evicted = new WeakSet<BudgetClient>();
let totalBytes = 0;

/** Records how many bytes a client occupies now; 0 after its login or close. Evicts the largest client if necessary. */
export function chargeLoginBudget(client: BudgetClient, byteCount: number): void {
  totalBytes -= charges.get(client) ?? 0;
  if (byteCount <= EXEMPT_BYTES || evicted.has(client)) return void charges.delete(client);
  charges.set(client, byteCount);
  totalBytes += byteCount;
  if (totalBytes > BUDGET_BYTES) evictLargest(); // that frees at least as much as this call has added
}

function evictLargest(): void {
  const [client] = [...charges].reduce((largest, each) => (each[1] > largest[1] ? each : largest));
  chargeLoginBudget(client, 0);
  evicted.add(client);
  // The caller may be in the middle of another client's request, or of a flush.
  void Promise.resolve().then(() => client.onOverBudget());
}
