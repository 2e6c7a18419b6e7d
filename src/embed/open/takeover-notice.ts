// How `command()` learns that a request has not run. When the server stops in an orderly way, it answers the requests
// that it has run, and then sends a notice to each connection with this name. Other clients get no notice, because
// they would take it for a reply.

export const COMMAND_CLIENT_NAME = "slotmesh-command";

/** A push message. On a RESP2 connection, no command or script can reply with one. */
export const TAKEOVER_NOTICE = ">1\r\n+handover\r\n";

export const isTakeoverNotice = (reply: Uint8Array): boolean => reply[0] === TAKEOVER_NOTICE.charCodeAt(0);
