// Distinguishes a damaged length from a torn write. Both leave an argument that extends beyond the end of the file,
// but after a damaged length, that argument contains all later commands, which a truncation would delete.
import { byteText } from "../base/byte-text.ts";
import { CHECKSUM_LINE_BYTES, type Crc32 } from "./aof-checksum.ts";
import { AofError, AofScanner } from "./aof-scanner.ts";

const [LF, ASTERISK] = [10, 42];
/** Bounds the work for a value that is full of RESP. */
const MAX_CANDIDATES = 100;

/** Returns true if the bytes of an unfinished argument end with a complete command, or with the checksum after one. */
export function endsWithCommand(crc32: Crc32, bytes: Uint8Array): boolean {
  if (/^\r\n#CRC:[0-9a-f]{8}\r\n$/.test(byteText(bytes.subarray(-CHECKSUM_LINE_BYTES - 2)))) return true;
  for (let at = bytes.length - 1, candidates = 0; at > 0 && candidates < MAX_CANDIDATES; at--) {
    if (bytes[at] !== ASTERISK || bytes[at - 1] !== LF) continue;
    candidates++;
    const scanner = new AofScanner(crc32, () => {});
    try {
      scanner.feed(bytes.subarray(at));
      if (scanner.isComplete) return true;
    } catch (error) {
      if (!(error instanceof AofError)) throw error;
    }
  }
  return false;
}
