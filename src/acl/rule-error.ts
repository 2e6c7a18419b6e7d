// The errors of the ACL rule language. Clients match on these texts, so they are the same as in Redis.

const afterWildcard = (flag: string, reset: string, items: string): string =>
  `Adding a pattern after the * pattern (or the '${flag}' flag) is not valid and does not have any effect. ` +
  `Try '${reset}' to start with an empty list of ${items}`;

const MESSAGES = {
  syntax: "Syntax error",
  unknownName: "Unknown command or category name in ACL",
  afterAllKeys: afterWildcard("allkeys", "resetkeys", "patterns"),
  afterAllChannels: afterWildcard("allchannels", "resetchannels", "channels"),
  noSuchPassword: "The password you are trying to remove from the user does not exist",
  badHash:
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
  subcommandArgument: "Allowing first-arg of a subcommand is not supported",
  openSelector: "Unmatched parenthesis in selector definition",
  databaseOutOfRange: "The provided database ID is out of range",
  badUserName: "Usernames can't contain spaces or null characters",
} as const;

export class RuleError extends Error {
  override readonly name = "RuleError";

  /** The rejected rule, with its whole selector. It may contain a password. */
  rule = "";

  constructor(
    readonly kind: keyof typeof MESSAGES,
    /** The rule that names an unknown command or category. */
    private readonly unknown?: string,
  ) {
    super(MESSAGES[kind]);
  }

  inRule(rule: string): this {
    this.rule = rule;
    return this;
  }

  /** A message that is safe to log. It quotes no rule that could be a mistyped password. */
  get safeMessage(): string {
    return this.unknown === undefined
      ? this.message
      : `Error in applying operation '${this.unknown}': ${this.message}`;
  }
}

/** True if the text would not be read back from an ACL file as one word. */
export const hasSeparator = (text: string): boolean => /[\t-\r ]/.test(text) || text.includes("\0");
