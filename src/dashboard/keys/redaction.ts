// Removes credentials from the text of a command. This file has no imports, because the dashboard page uses it too.

/**
 * Each pattern matches a command up to the point after which it may contain credentials. Redis and Valkey redact
 * arguments while they parse them, so they log the password of a request that has a mistake.
 */
const BEFORE_CREDENTIALS = [
  /^auth /i,
  /^hello (?:\d )?(?!\d$)/i,
  /^migrate .*? auth2? /is,
  /^config set .*?(?:pas|auth|secret)[\w-]*[ =]/is,
  /^acl (?:setuser|dryrun) /i,
  /^sentinel (?:config )?set .*?pass /is,
  /^command getkeys\w* /i,
];

/** @param command the arguments, unquoted and separated by spaces */
export const hasCredentials = (command: string): boolean =>
  BEFORE_CREDENTIALS.some((pattern) => pattern.test(command));

export function redact(command: string): string {
  for (const pattern of BEFORE_CREDENTIALS) {
    const start = pattern.exec(command)?.[0];
    if (start !== undefined) return `${start}(redacted)`;
  }
  return command;
}
