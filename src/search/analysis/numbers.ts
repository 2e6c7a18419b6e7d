// Numbers and points in text form.
import type { Point } from "../../engine/search/model.ts";
import { formatG } from "../../scripting/values/number-text.ts";

const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

/** Returns NaN unless the whole text is a decimal number. */
export const parseDecimal = (text: string): number => (DECIMAL.test(text) ? Number(text) : NaN);

/** Parses the value of a NUMERIC field, which may be infinite. Returns NaN if the text is not a number. */
export function parseNumeric(text: string): number {
  if (/^-?\d{1,20}$/.test(text)) return Number(text);
  if (/^[+-]?inf(?:inity)?$/i.test(text)) return text.startsWith("-") ? -Infinity : Infinity;
  const value = /^0x[\da-f]+$/i.test(text) ? Number(text) : parseDecimal(text);
  const hasUnderflowed = value === 0 && /^[+-]?[0.]*[1-9]/.test(text);
  return Number.isFinite(value) && !hasUnderflowed ? value : NaN;
}

/** The limits of a geohash. */
const MAX_LONGITUDE = 180;
const MAX_LATITUDE = 85.05112878;

export const isOnMap = ({ longitude, latitude }: Point): boolean =>
  Math.abs(longitude) <= MAX_LONGITUDE && Math.abs(latitude) <= MAX_LATITUDE;

/** Parses `longitude,latitude`. A space may replace the comma, or follow it. */
export function parsePoint(text: string): Point | undefined {
  const separator = text.search(/[ ,]/);
  if (separator < 0) return undefined;
  const longitude = parseDecimal(text.slice(0, separator));
  const latitude = parseDecimal(text.slice(separator + 1).trimStart());
  return Number.isNaN(longitude) || Number.isNaN(latitude) ? undefined : { longitude, latitude };
}

/** Formats a number in a result: an integer of 64 bits in full, and any other number with 12 digits. */
export function formatValue(value: number): string {
  if (Number.isSafeInteger(value)) return String(value);
  const isLong = Number.isInteger(value) && value >= -(2 ** 63) && value < 2 ** 63;
  return isLong ? String(BigInt(value)) : formatG(value, 12);
}
