// A minimal server that sends a fixed reply to every request without parsing it. It shows what `Bun.listen`
// itself costs: the ceiling for throughput, and the floor for CPU time, latency and memory.
//
// Usage: bun bench/ceiling.ts PORT [VALUE_BYTES]
//
// The reply is a bulk string of VALUE_BYTES bytes, or +OK if VALUE_BYTES is 0 or absent.

const STAR = 42;
const REPLIES_PER_WRITE = 64;

const [port = 0, valueBytes = 0] = process.argv.slice(2).map(Number);
const reply = valueBytes === 0 ? "+OK\r\n" : `$${valueBytes}\r\n${"v".repeat(valueBytes)}\r\n`;
const replies = Buffer.alloc(reply.length * REPLIES_PER_WRITE, reply);

interface State {
  unsentBytes: number;
}

function flush(socket: Bun.Socket<State>): void {
  const state = socket.data;
  while (state.unsentBytes > 0) {
    // A partial write can end inside a reply.
    const offset = (reply.length - (state.unsentBytes % reply.length)) % reply.length;
    const length = Math.min(state.unsentBytes, replies.length - offset);
    const written = Math.max(0, socket.write(replies, offset, length));
    state.unsentBytes -= written;
    if (written < length) return;
  }
}

/** Counts the requests in a chunk. In the benchmarks' traffic, `*` occurs only at the start of a request. */
function countRequests(chunk: Buffer): number {
  let count = 0;
  for (let at = chunk.indexOf(STAR); at >= 0; at = chunk.indexOf(STAR, at + 1)) count++;
  return count;
}

Bun.listen<State>({
  hostname: "127.0.0.1",
  port,
  socket: {
    open(socket) {
      socket.setNoDelay(true);
      socket.data = { unsentBytes: 0 };
    },
    data(socket, chunk) {
      socket.data.unsentBytes += countRequests(chunk) * reply.length;
      flush(socket);
    },
    drain: flush,
  },
});
console.log(`counting requests on port ${port}`);
