// A client that closes its sending side right after its request, as `nc -N` does.
import { Socket } from "node:net";

/** Sends `request`, half-closes, and returns all that the server sends until it closes. */
export function exchange(port: number, request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    const socket = new Socket({ allowHalfOpen: true });
    socket.on("data", (chunk) => chunks.push(Buffer.from(chunk)));
    socket.on("error", reject);
    socket.on("close", () => resolve(Buffer.concat(chunks).toString()));
    socket.connect(port, "127.0.0.1", () => socket.end(request));
  });
}
