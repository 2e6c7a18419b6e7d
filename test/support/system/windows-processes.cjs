// Preloaded into Node (`--require`) to give a process the signal and socket behaviour of Windows.
const { Server } = require("node:net");

Object.defineProperty(process, "platform", { value: "win32" });

// SIGTERM and SIGINT terminate the target at once, and job control signals do not exist.
const kill = process.kill.bind(process);
process.kill = (pid, signal = "SIGTERM") => {
  if (["SIGTERM", "SIGINT", "SIGKILL"].includes(signal)) return kill(pid, "SIGKILL");
  throw Object.assign(new TypeError(`Unknown signal: ${signal}`), { code: "ERR_UNKNOWN_SIGNAL" });
};

// A local socket must be a named pipe. Here its name becomes a file in the working directory.
const { listen } = Server.prototype;
Server.prototype.listen = function (address, ...rest) {
  const path = typeof address === "string" ? address : address.path;
  if (path === undefined || path.startsWith("\\\\.\\pipe\\")) return listen.call(this, address, ...rest);
  process.nextTick(() => this.emit("error", Object.assign(new Error("listen EACCES"), { code: "EACCES" })));
  return this;
};
