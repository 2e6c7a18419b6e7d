/** A node cannot start. The message is one line for the operator. */
export class StartError extends Error {
  override readonly name = "StartError";
}

/** The port is in use or reserved. The caller may retry with another port. */
export class PortInUseError extends StartError {
  constructor(
    message: string,
    readonly port: number,
  ) {
    super(message);
  }
}
