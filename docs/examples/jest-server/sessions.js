// The application: login sessions that expire after 30 minutes without use.
const { randomUUID } = require("node:crypto");

const IDLE_SECONDS = 30 * 60;

async function logIn(redis, user) {
  const token = randomUUID();
  await redis.set(`session:${token}`, user, "EX", IDLE_SECONDS);
  return token;
}

/** Returns the user of a session, or null, and extends the session. */
function userOf(redis, token) {
  return redis.getex(`session:${token}`, "EX", IDLE_SECONDS);
}

module.exports = { logIn, userOf };
