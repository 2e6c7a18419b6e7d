/** Removes the checksum lines from an AOF's text. A node then verifies nothing, so a test may edit the result. */
export const withoutChecksums = (text: string): string => text.replaceAll(/#CRC:.{8}\r\n/g, "");
