// A latency probe that sends PING, or another request, in a loop, one request at a time. It runs as a child process, so that the
// benchmark's own work does not delay it.
//
// Usage: bun prober.ts PORT [INLINE-REQUEST]
//
// It prints `ready` and runs until standard input closes. It then prints the maximum latency, the p99.9
// latency and the number of samples as JSON.
import { connect } from "node:net";

const request = `${process.argv[3] ?? "PING"}\r\n`;
const waits: number[] = [];
let isDone = false;
let sentMs = 0;

const socket = connect({ port: Number(process.argv[2]), host: "127.0.0.1" });
const send = (): void => {
  sentMs = performance.now();
  socket.write(request);
};
socket.setNoDelay(true);
socket.on("connect", () => {
  process.stdout.write("ready\n");
  send();
});
// The reply is short enough to arrive in one chunk.
socket.on("data", () => {
  waits.push(performance.now() - sentMs);
  if (!isDone) return send();
  socket.destroy();
  const sorted = Float64Array.from(waits).toSorted();
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))]!;
  process.stdout.write(JSON.stringify({ worstMs: at(1), p999Ms: at(0.999), count: sorted.length }));
});
process.stdin.on("end", () => (isDone = true));
process.stdin.resume();
