// Writes a number as JSON text. A float always has a fraction or an exponent, so it is parsed as a float again.
import { renderJsonDouble } from "../../../base/doubletext";
import { render, renderUnsigned } from "../../../base/integers";
import { Char } from "../characters";
import { Cell, Cells, TAG_DOUBLE, TAG_THOUSANDTHS } from "../tree/cell";
import { Document } from "../tree/document";
import { doubleOf, integerOf, isUnsigned } from "../tree/scalars";

/** Needs MAX_NUMBER_TEXT_BYTES at `at`. Returns the length. */
export function renderNumber(document: Document, cell: Cell, at: usize): u32 {
  if (Cells.tag(cell) == TAG_THOUSANDTHS) return renderThousandths(Cells.signed(cell), at);
  if (Cells.tag(cell) == TAG_DOUBLE) return renderJsonDouble(doubleOf(document, cell), at);
  const integer = integerOf(document, cell);
  return isUnsigned(document, cell) ? renderUnsigned(integer, at) : render(integer, at);
}

function renderThousandths(value: i32, at: usize): u32 {
  const magnitude = <u32>abs(value);
  const sign = u32(value < 0);
  store<u8>(at, Char.MINUS); // overwritten if the value is not negative
  const length = sign + renderUnsigned(magnitude / 1000, at + sign);
  const fraction = magnitude % 1000;
  // The point and three digits, of which the trailing zeros do not count.
  const digits = (fraction / 100) | (((fraction / 10) % 10) << 8) | ((fraction % 10) << 16);
  store<u32>(at + length, 0x3030302e + (digits << 8));
  return length + (digits > 0xffff ? 4 : digits > 0xff ? 3 : 2);
}
