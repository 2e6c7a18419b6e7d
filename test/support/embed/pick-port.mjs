// Starts a server or a cluster whose random choice tries the given ports first, and prints the port that it got:
//   bun test/support/embed/pick-port.mjs MODULE startServer|startCluster PORT...
const [module, start, ...ports] = process.argv.slice(2);
const getRandomValues = crypto.getRandomValues.bind(crypto);
crypto.getRandomValues = (bytes) => {
  getRandomValues(bytes);
  // `randomFraction` fetches 256 words at a time, and uses the last one first.
  const words = ports.map((port) => ((port - 10_001 + 0.5) / 12_000) * 2 ** 32).toReversed();
  if (bytes.length === 1024) new Uint32Array(bytes.buffer).set(words, 256 - words.length);
  return bytes;
};
const handle = await (
  await import(module)
)[start](start === "startCluster" ? { masters: 1, replicas: 0 } : {});
console.log(handle.ports[0]);
await handle.stop();
