// ASCII-only case conversion. The protocol is case-insensitive for the 26 ASCII letters only.

/**
 * Converts A-Z to lower case. `toLowerCase` would also convert other characters, such as the Kelvin sign to
 * "k".
 */
export function lowerAscii(text: string): string {
  if (!/[\u0080-\uffff]/.test(text)) return text.toLowerCase();
  return text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
}

export function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 127) return false;
  return true;
}
