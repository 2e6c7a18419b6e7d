/** An expected failure of an operation. Its message is shown to the user without a stack trace. */
export class OperatorError extends Error {}
