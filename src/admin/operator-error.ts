/**
 * An expected failure of a command-line operation. The message is printed to the user without a stack trace.
 */
export class OperatorError extends Error {}
