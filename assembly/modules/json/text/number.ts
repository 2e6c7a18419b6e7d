// Writes a number as JSON text. A float always has a fraction or an exponent, so it is parsed as a float again.
import { renderJsonDouble } from "../../../base/doubletext";
import { render, renderUnsigned } from "../../../base/integers";
import { Char } from "../characters";
import { Cell, Cells, TAG_DOUBLE, TAG_SMALL_INTEGER, TAG_THOUSANDTHS } from "../tree/cell";
import { Document } from "../tree/document";
import { doubleOf, integerOf, isUnsigned } from "../tree/scalars";

const EIGHT_DIGITS: u32 = 100000000;

/** Needs MAX_NUMBER_TEXT_BYTES at `at`. Returns the length. */
export function renderNumber(document: Document, cell: Cell, at: usize): u32 {
  const payload = Cells.signed(cell);
  if (Cells.tag(cell) == TAG_SMALL_INTEGER && <u32>payload < EIGHT_DIGITS)
    return inline.always(renderShort(payload, at));
  if (Cells.tag(cell) == TAG_THOUSANDTHS) return renderThousandths(payload, at);
  if (Cells.tag(cell) == TAG_DOUBLE) return renderJsonDouble(doubleOf(document, cell), at);
  const integer = integerOf(document, cell);
  return isUnsigned(document, cell) ? renderUnsigned(integer, at) : render(integer, at);
}

/** Writes a number below EIGHT_DIGITS. Overwrites eight bytes. */
function renderShort(value: u32, at: usize): u32 {
  const digits = eightDigits(value);
  const zeroBits = ctz(digits | ((<u64>1) << 56)) & 56;
  store<u64>(at, (digits >> zeroBits) + 0x3030303030303030);
  return 8 - <u32>(zeroBits >> 3);
}

function renderThousandths(value: i32, at: usize): u32 {
  const magnitude = <u32>abs(value);
  const whole = <u32>((<u64>magnitude * 274877907) >> 38); // divided by 1000
  const sign = u32(value < 0);
  store<u8>(at, Char.MINUS); // overwritten if the value is not negative
  const length = sign + inline.always(renderShort(whole, at + sign));
  // The point and three digits, of which the trailing zeros do not count.
  const digits = <u32>(inline.always(eightDigits(magnitude - whole * 1000)) >> 40);
  store<u32>(at + length, 0x3030302e + (digits << 8));
  return length + (digits > 0xffff ? 4 : digits > 0xff ? 3 : 2);
}

/**
 * Returns the eight decimal digits of a number, one in each byte, with the first in the lowest. Each step splits
 * all parts at once, and divides by multiplying with a reciprocal.
 */
function eightDigits(value: u64): u64 {
  const high = (value * 109951163) >> 40;
  const fours = high | ((value - high * 10000) << 32);
  const hundreds = ((fours * 10486) >> 20) & 0x7f0000007f;
  const pairs = hundreds | ((fours - hundreds * 100) << 16);
  const tens = ((pairs * 103) >> 10) & 0x000f000f000f000f;
  return tens | ((pairs - tens * 10) << 8);
}
