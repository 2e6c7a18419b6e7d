// Finds a short decimal form of a double with Florian Loitsch's Grisu2 algorithm. The digits always parse back
// to the same double, but in rare cases a shorter form exists. Redis 8 prints these digits, so an algorithm
// that is always shortest would give different replies.
//
// The double and the two ends of its rounding interval are multiplied by a power of ten, as 64-bit fixed-point
// numbers. The result is the shortest prefix of the upper end that still lies inside the interval.
import { multiply, productHigh } from "./wide";

const FIRST_POWER: i32 = -348;
const POWER_STEP: i32 = 8;
/** The 64 leading bits, rounded, of 10^FIRST_POWER and of every POWER_STEP-th power after it. */
const POWERS: usize = memory.data<u64>([
  0xfa8fd5a0081c0288, 0xbaaee17fa23ebf76, 0x8b16fb203055ac76, 0xcf42894a5dce35ea, 0x9a6bb0aa55653b2d,
  0xe61acf033d1a45df, 0xab70fe17c79ac6ca, 0xff77b1fcbebcdc4f, 0xbe5691ef416bd60c, 0x8dd01fad907ffc3c,
  0xd3515c2831559a83, 0x9d71ac8fada6c9b5, 0xea9c227723ee8bcb, 0xaecc49914078536d, 0x823c12795db6ce57,
  0xc21094364dfb5637, 0x9096ea6f3848984f, 0xd77485cb25823ac7, 0xa086cfcd97bf97f4, 0xef340a98172aace5,
  0xb23867fb2a35b28e, 0x84c8d4dfd2c63f3b, 0xc5dd44271ad3cdba, 0x936b9fcebb25c996, 0xdbac6c247d62a584,
  0xa3ab66580d5fdaf6, 0xf3e2f893dec3f126, 0xb5b5ada8aaff80b8, 0x87625f056c7c4a8b, 0xc9bcff6034c13053,
  0x964e858c91ba2655, 0xdff9772470297ebd, 0xa6dfbd9fb8e5b88f, 0xf8a95fcf88747d94, 0xb94470938fa89bcf,
  0x8a08f0f8bf0f156b, 0xcdb02555653131b6, 0x993fe2c6d07b7fac, 0xe45c10c42a2b3b06, 0xaa242499697392d3,
  0xfd87b5f28300ca0e, 0xbce5086492111aeb, 0x8cbccc096f5088cc, 0xd1b71758e219652c, 0x9c40000000000000,
  0xe8d4a51000000000, 0xad78ebc5ac620000, 0x813f3978f8940984, 0xc097ce7bc90715b3, 0x8f7e32ce7bea5c70,
  0xd5d238a4abe98068, 0x9f4f2726179a2245, 0xed63a231d4c4fb27, 0xb0de65388cc8ada8, 0x83c7088e1aab65db,
  0xc45d1df942711d9a, 0x924d692ca61be758, 0xda01ee641a708dea, 0xa26da3999aef774a, 0xf209787bb47d6b85,
  0xb454e4a179dd1877, 0x865b86925b9bc5c2, 0xc83553c5c8965d3d, 0x952ab45cfa97a0b3, 0xde469fbd99a05fe3,
  0xa59bc234db398c25, 0xf6c69a72a3989f5c, 0xb7dcbf5354e9bece, 0x88fcf317f22241e2, 0xcc20ce9bd35c78a5,
  0x98165af37b2153df, 0xe2a0b5dc971f303a, 0xa8d9d1535ce3b396, 0xfb9b7cd9a4a7443c, 0xbb764c4ca7a44410,
  0x8bab8eefb6409c1a, 0xd01fef10a657842c, 0x9b10a4e5e9913129, 0xe7109bfba19c0c9d, 0xac2820d9623bf429,
  0x80444b5e7aa7cf85, 0xbf21e44003acdd2d, 0x8e679c2f5e44ff8f, 0xd433179d9c8cb841, 0x9e19db92b4e31ba9,
  0xeb96bf6ebadf77d9, 0xaf87023b9bf0ee6b,
]); // prettier-ignore
/** With more fraction bits, multiplying the fraction by ten would overflow. */
const MAX_FRACTION_BITS: i32 = 60;
export const HIDDEN_BIT: u64 = 0x10000000000000;
export const LOG_10_OF_2: f64 = 0.30102999566398119521;

/** The decimal exponent of the last digit that `shortDigits` returned. */
export let lastPower: i32 = 0;

/** Returns the digits of the positive double mantissa * 2^exponent, and sets `lastPower`. */
export function shortDigits(mantissa: u64, exponent: i32): u64 {
  const shift = clz(mantissa);
  const value = mantissa << shift;
  const halfGap = (<u64>1) << (shift - 1);
  // Below a power of two, doubles are twice as dense.
  const halfGapBelow = mantissa == HIDDEN_BIT ? halfGap >> 1 : halfGap;
  const power = scalingPower(exponent - <i32>shift);
  const factor = load<u64>(POWERS + ((power - FIRST_POWER) / POWER_STEP) * sizeof<u64>());
  // Narrow the interval by the possible error of the multiplications.
  const upper = scaled(value + halfGap, factor) - 1;
  const lower = scaled(value - halfGapBelow, factor) + 1;
  lastPower = -power;
  return prefixWithin(
    upper,
    upper - lower,
    upper - scaled(value, factor),
    fractionBits(exponent - <i32>shift, power),
  );
}

/** Returns the number of fraction bits after a 64-bit number times 2^exponent is scaled by 10^power. */
function fractionBits(exponent: i32, power: i32): i32 {
  return -exponent - ((power * 1741647) >> 19) - 1; // 1741647 / 2^19 approximates log2(10)
}

/** Returns the lowest power in the table that leaves at most MAX_FRACTION_BITS. At least 32 remain. */
function scalingPower(exponent: i32): i32 {
  const least = <i32>ceil(<f64>(-exponent - 1 - MAX_FRACTION_BITS) * LOG_10_OF_2);
  return least + ((FIRST_POWER - least) & (POWER_STEP - 1));
}

/** Returns the upper half of the 128-bit product, rounded. */
function scaled(value: u64, factor: u64): u64 {
  const low = multiply(value, factor);
  return productHigh + (low >> 63);
}

/**
 * Returns the fewest digits that are at most `width` below `upper`, and adjusts `lastPower`.
 * @param distance how far the exact value is below `upper`
 * @param bits the number of fraction bits in the other arguments
 */
function prefixWithin(upper: u64, width: u64, distance: u64, bits: i32): u64 {
  let unit = (<u64>1) << bits; // the weight of the last digit
  let digits = upper >> bits;
  let rest = upper & (unit - 1);
  if (rest <= width) {
    // The integer part suffices. Drop its last digits while possible.
    while (rest + (digits % 10) * unit <= width) {
      rest += (digits % 10) * unit;
      digits /= 10;
      unit *= 10;
      lastPower++;
    }
  } else {
    do {
      rest *= 10;
      width *= 10;
      distance *= 10;
      digits = digits * 10 + (rest >> bits);
      rest &= unit - 1;
      lastPower--;
    } while (rest >= width);
  }
  // Lower the last digit while the result stays in the interval and gets closer to the exact value.
  for (; rest < distance && width - rest >= unit && distance - rest > unit >> 1; rest += unit) digits--;
  return digits;
}
