// Explains a refused login to a user whose client has credentials that `slotmesh/intercept` does not know.
import { warnOnce } from "../../io/intercept/unhandled.ts";
import type { Dialer } from "../../io/transport/memory-host.ts";

const REFUSED_LOGIN = /^-(WRONGPASS|ERR AUTH <password>)/;
const EXAMINED_BYTES = 20;
const HINT =
  "slotmesh/intercept refused a client's login. To accept the credentials, add redis://USER:PASSWORD@localhost " +
  "to SLOTMESH_INTERCEPT or server.configure({ addresses }), or define the user with server.configure({ users }).";

/** Examines only a connection's first reply, because a client logs in first. */
export function withLoginHint<T>(events: Dialer<T>["events"]): Dialer<T>["events"] {
  let isFirst = true;
  return {
    data(socket, bytes) {
      if (isFirst && REFUSED_LOGIN.test(String.fromCharCode(...bytes.subarray(0, EXAMINED_BYTES))))
        warnOnce(HINT);
      isFirst = false;
      events.data(socket, bytes);
    },
    drain: (socket) => events.drain(socket),
    end: (socket) => events.end(socket),
    error: (socket, cause) => events.error(socket, cause),
    close: (socket) => events.close(socket),
  };
}
