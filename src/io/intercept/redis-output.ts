// Recognizes the Redis protocol by the first lines that a client writes. A server runs nothing before the end of a line.

/** Redis's limit for an inline command. */
export const MAX_LINE_BYTES = 65_536;

/**
 * The commands that change data or the server. The command table would slow the start of every test, so a unit test
 * compares the two.
 */
const WRITES = [
  "FLUSH(ALL|DB)|SWAPDB|UNLINK|RENAME(NX)?|H?P?EXPIRE(AT)?|H?PERSIST|RESTORE(-ASKING)?|MIGRATE|MOVE|COPY|SORT",
  "[HX]?DEL(EX|IFEQ)?|(H|M|HM|P)?SET(EX|NX)?|SET(BIT|RANGE)|H?GET(DEL|EX|SET)|[HZ]?(IN|DE)CR(BY|BYFLOAT|EX)?|APPEND",
  "B?[LRSZ]M?(PUSH|POP|MOVE)(X|M|MIN|MAX|LPUSH)?|L(INSERT|REM|SET|TRIM)|([SVXZ]|GEO|PF)ADD|[SVZ]REM(RANGEBY\\w+)?",
  "[SZ](DIFF|INTER|UNION|RANGE)STORE|GEO(RADIUS|SEARCH)\\w*|BIT(FIELD|OP)|PF(MERGE|DEBUG)|VSETATTR",
  "X(N?ACK|ACKDEL|(AUTO)?CLAIM|CFGSET|GROUP|IDMPRECORD|READGROUP|SETID|TRIM)|(BF|CF|CMS|FT|JSON|TDIGEST|TOPK|TS)\\.[A-Z]+",
  "EVAL(SHA)?|FCALL|FUNCTION|SCRIPT|CONFIG|ACL|CLUSTER|DEBUG|SHUTDOWN|REPLICAOF|SLAVEOF|FAILOVER|TRIMSLOTS",
];
const INLINE_WRITE = new RegExp(`^\\s*["']?(${WRITES.join("|")})["']?\\s`, "i");
const ARRAY = /^\*\d+\r\n/;
/** HTTP and memcached share some command names with Redis. */
const SAME_NAME = / HTTP\/\d|^(set|append) \S+( -?\d+){3}|^(incr|decr) \S+ \d/i;
/** A line that may be an inline command such as GET or PING, so that the next line decides. */
const MAYBE_INLINE = /^\s*(["']?[a-z_]+["']?(\s|$)|$)/i;
/** A line with JSON or with sizes belongs to a protocol whose next lines may be any text. */
const HAS_PAYLOAD = / \{"|^(add|cas|prepend|replace|put|ms) /i;

/**
 * @param output what the client has written and this function has not consumed, with one character per byte
 * @returns true for a Redis request, false for another protocol, or else the incomplete last line
 */
export function examineOutput(output: string): boolean | string {
  let start = 0;
  for (let end; (end = output.indexOf("\n", start) + 1) > 0; start = end) {
    const line = output.slice(start, end);
    if (SAME_NAME.test(line)) return false;
    if (ARRAY.test(line) || INLINE_WRITE.test(line)) return true;
    if (!MAYBE_INLINE.test(line) || HAS_PAYLOAD.test(line)) return false;
  }
  const rest = output.slice(start);
  return rest.length < MAX_LINE_BYTES && /^[\s*"'a-z]|^$/i.test(rest) && rest;
}
