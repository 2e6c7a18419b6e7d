// Lends large strings to the host, which sends them from their place (src/engine/keyspace/shared-strings.ts). Before
// a lent block changes, moves or is freed, the engine recalls the loan, and the host copies the string. Only the host
// knows which blocks are lent.
import { recallLoan } from "../env";
import { Class, LARGE_ALIGNMENT, SMALL_LIMIT } from "./classes";
import { KIND, LARGE, Page } from "./pages";

export abstract class Loan {
  /** The host finds the loan from the address of the block, so the bytes must start near that address. */
  @inline static canLend(block: usize, bytes: usize): bool {
    return bytes - block < SMALL_LIMIT;
  }
  /** The alignment excludes most small blocks without a memory access. */
  @inline static recall(block: usize): void {
    if ((block & (LARGE_ALIGNMENT - 1)) == 0) recallIfLendable(block);
  }
}

function recallIfLendable(block: usize): void {
  const page = Page.of(block);
  if (load<u8>(Page.record(page), KIND) == LARGE || Class.size(Page.classOf(page)) > SMALL_LIMIT)
    recallLoan(block);
}
