// Formats numbers like C's printf with `%.<precision>g`.

/** Enough digits to distinguish an exact rounding tie from a double that is only close to one. */
const EXACT_DECIMALS = 60;

/**
 * Up to this precision, JavaScript's shortest representation of a double equals the correctly rounded result,
 * provided that it has no more digits than requested. This does not apply to subnormal doubles, which are
 * less precise.
 */
const RELIABLE_DIGITS = 15;
const SMALLEST_NORMAL = 2.2250738585072014e-308;

/**
 * Formats a number with `%.<precision>g`.
 * @param precision significant digits, 1 to 17
 */
export function formatG(value: number, precision: number): string {
  if (!Number.isFinite(value)) return value > 0 ? "inf" : value < 0 ? "-inf" : "nan";
  const sign = value < 0 || Object.is(value, -0) ? "-" : "";
  const [mantissa = "", power] = rounded(Math.abs(value), precision).split("e");
  const exponent = Number(power);
  const digits = mantissa.replace(".", "").replace(/0+$/, "") || "0";
  if (exponent < -4 || exponent >= precision) {
    const decimals = digits.length > 1 ? `.${digits.slice(1)}` : "";
    const size = String(Math.abs(exponent)).padStart(2, "0");
    return `${sign}${digits[0]}${decimals}e${exponent < 0 ? "-" : "+"}${size}`;
  }
  if (exponent < 0) return `${sign}0.${"0".repeat(-exponent - 1)}${digits}`;
  const whole = digits.slice(0, exponent + 1).padEnd(exponent + 1, "0");
  return digits.length > exponent + 1 ? `${sign}${whole}.${digits.slice(exponent + 1)}` : sign + whole;
}

/**
 * Returns the value in `toExponential` format with at most `precision` digits, rounded like C. On an exact
 * tie, JavaScript rounds up while C rounds to the even digit.
 */
function rounded(value: number, precision: number): string {
  const end = precision === 1 ? 1 : precision + 1; // includes the decimal point
  if (precision <= RELIABLE_DIGITS && value >= SMALLEST_NORMAL) {
    const shortest = value.toExponential();
    if (shortest.indexOf("e") <= end) return shortest;
  }
  const nearest = value.toExponential(precision - 1);
  const longer = value.toExponential(precision);
  if (longer[longer.indexOf("e") - 1] !== "5") return nearest;
  const exact = value.toExponential(EXACT_DECIMALS);
  const rest = exact.slice(end, exact.indexOf("e")).replace(".", "");
  const isHalf = /^50*$/.test(rest);
  const isEven = Number(exact[end - 1]) % 2 === 0;
  return isHalf && isEven ? exact.slice(0, end) + exact.slice(exact.indexOf("e")) : nearest;
}
