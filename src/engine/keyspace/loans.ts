// Large strings that are sent from their place in the engine's memory, however long that takes. A string is copied
// only if the engine recalls it (assembly/heap/loans.ts), and then once for all its borrowers.
import { PAGE_BYTES } from "../../../assembly/abi.ts";
import type { Slice } from "../../resp/reply.ts";

interface Engine {
  readonly bytes: Uint8Array;
}

const blockOf = (ptr: number): number => ptr - (ptr % PAGE_BYTES);

/** A string at `from` in `bytes`. Read both again after an engine call. */
export class Loan {
  borrowerCount = 0;
  #copy: Uint8Array | undefined;

  constructor(
    private readonly engine: Engine,
    private readonly loans: Map<number, Loan>,
    public from: number,
    readonly length: number,
  ) {}

  get bytes(): Uint8Array {
    return this.#copy ?? this.engine.bytes;
  }

  /** Each borrower must call this once. */
  release(): void {
    if (--this.borrowerCount === 0 && this.#copy === undefined) this.loans.delete(blockOf(this.from));
  }

  recall(): void {
    this.loans.delete(blockOf(this.from));
    this.#copy = this.engine.bytes.slice(this.from, this.from + this.length);
    this.from = 0;
  }
}

export class Loans {
  readonly #byBlock = new Map<number, Loan>();

  constructor(private readonly engine: Engine) {}

  /** The number of strings that are lent and not recalled. */
  get count(): number {
    return this.#byBlock.size;
  }

  /** Lends the string of a REPLY_BY_REFERENCE. */
  lend({ ptr, length }: Slice): Loan {
    let loan = this.#byBlock.get(blockOf(ptr));
    if (loan === undefined)
      this.#byBlock.set(blockOf(ptr), (loan = new Loan(this.engine, this.#byBlock, ptr, length)));
    loan.borrowerCount++;
    return loan;
  }

  recall(block: number): void {
    this.#byBlock.get(block)?.recall();
  }
}
