// Exact arithmetic on the integers of JSON documents, which range from -2^63 to 2^64 - 1.
import { multiply, productHigh } from "../../../base/wide";
import { Cell } from "../tree/cell";
import { Document } from "../tree/document";
import { addInteger, addUnsigned, integerOf, isUnsigned } from "../tree/scalars";

/** A sign and a magnitude. The operations change `this`, and return false if the magnitude overflows. */
@unmanaged
export class WideInteger {
  magnitude: u64;
  isNegative: bool;

  read(document: Document, cell: Cell): void {
    const bits = integerOf(document, cell);
    this.isNegative = bits < 0 && !isUnsigned(document, cell);
    this.magnitude = this.isNegative ? -bits : bits;
  }

  add(other: WideInteger): bool {
    if (this.isNegative == other.isNegative) {
      this.magnitude += other.magnitude;
      return this.magnitude >= other.magnitude;
    }
    if (this.magnitude < other.magnitude) this.isNegative = other.isNegative;
    this.magnitude = max(this.magnitude, other.magnitude) - min(this.magnitude, other.magnitude);
    return true;
  }

  multiply(other: WideInteger): bool {
    this.isNegative = this.isNegative != other.isNegative;
    this.magnitude = multiply(this.magnitude, other.magnitude);
    return productHigh == 0;
  }

  /** Also returns false unless the exponent is a u32. */
  raise(exponent: WideInteger): bool {
    if (exponent.isNegative || exponent.magnitude > u32.MAX_VALUE) return false;
    const base = this.magnitude;
    this.isNegative = this.isNegative && (exponent.magnitude & 1) != 0;
    if (base <= 1 && exponent.magnitude > 0) return true;
    this.magnitude = 1;
    // A base of at least 2 overflows within 64 steps.
    for (let i: u64 = 0; i < exponent.magnitude; i++) {
      this.magnitude = multiply(this.magnitude, base);
      if (productHigh != 0) return false;
    }
    return true;
  }

  fitsSigned(): bool {
    return this.magnitude <= <u64>i64.MAX_VALUE + <u64>this.isNegative;
  }

  /** Appends the integer, which must be in the range, like `addInteger`. */
  addTo(document: Document): Cell {
    return this.isNegative
      ? addInteger(document, -(<i64>this.magnitude))
      : addUnsigned(document, this.magnitude);
  }
}
