// Lends large strings to the host, which sends them from their place (src/engine/keyspace/shared-strings.ts). Before
// a lent block changes, moves or is freed, the engine recalls the loan, and the host copies the string. Only the host
// knows which blocks are lent.
import { recallLoan } from "../env";
import { PAGE, Page } from "./pages";

export abstract class Loan {
  /** The host finds the block from the address of the bytes, so they must start in its first page. */
  @inline static canLend(block: usize, bytes: usize): bool {
    return Page.of(bytes) == Page.of(block);
  }
  /** A large block starts a page, and few small blocks do. */
  @inline static recall(block: usize): void {
    if ((block & (PAGE - 1)) == 0) recallLoan(block);
  }
}
