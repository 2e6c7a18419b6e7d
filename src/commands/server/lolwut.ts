// Draws the ASCII art for LOLWUT: a mesh of characters chosen by a CRC16 shift register. The same seed always
// produces the same image.

const MAX_SIZE = 1000;
const CHARACTER_PAIRS = ["/\\", "+x", "<>", "|-", "o."] as const;

/**
 * Returns the image as lines of text.
 * @param seed any number, such as the current time
 * @param version selects the pair of characters to draw with, modulo the number of pairs
 * @param columns the width; both `columns` and `rows` are clamped to between 1 and 1000
 */
export function drawMesh(seed: number, version: number, columns = 48, rows = 12): string {
  const pair = CHARACTER_PAIRS[Math.abs(version) % CHARACTER_PAIRS.length] ?? CHARACTER_PAIRS[0];
  const [width, height] = [columns, rows].map((size) => Math.min(Math.max(size, 1), MAX_SIZE)) as [
    number,
    number,
  ];
  let state = (seed % 65536) | 1;
  const lines: string[] = [];
  for (let y = 0; y < height; y++) {
    let line = "";
    for (let x = 0; x < width; x++) {
      state = (state << 1) ^ ((state & 0x8000) === 0 ? 0 : 0x11021);
      line += pair[(state >> 7) & 1];
    }
    lines.push(line);
  }
  return lines.join("\n");
}
