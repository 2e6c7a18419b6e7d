// Preloaded to make every attempt to listen or to connect fail the process.
const { writeSync } = require("node:fs");
const { Server, Socket } = require("node:net");

function forbid(owner, name) {
  owner[name] = () => {
    writeSync(2, `${new Error(`${name} is forbidden`).stack}\n`);
    process.kill(process.pid, "SIGKILL");
  };
}

forbid(Server.prototype, "listen");
forbid(Socket.prototype, "connect");
forbid(require("node:dgram").Socket.prototype, "bind");
if (process.versions.bun) for (const name of ["listen", "connect", "udpSocket", "serve"]) forbid(Bun, name);
