/**
 * Why the servers of a configuration cannot be used. One error lists all faults, and no message contains a secret.
 *
 * @category Errors
 * @since 0.1.0
 */
import * as Data from "effect/Data"

/**
 * One fault of a configuration.
 *
 * @since 0.1.0
 */
export interface ConfigFault {
  /** JSON Pointer (RFC 6901) into the configuration. */
  readonly pointer: string
  readonly message: string
}

/**
 * The configuration is invalid. No server was started.
 *
 * @category Errors
 * @since 0.1.0
 */
export class BadConfig extends Data.TaggedClass("BadConfig")<{ readonly faults: ReadonlyArray<ConfigFault> }> {
  get message(): string {
    return `the MCP configuration has ${this.faults.length === 1 ? "a fault" : `${this.faults.length} faults`}:\n${this.faults
      .map(({ message, pointer }) => `  ${pointer === "" ? "(whole file)" : pointer}: ${message}`)
      .join("\n")}`
  }
}

/**
 * The command of the server does not exist.
 *
 * @category Errors
 * @since 0.1.0
 */
export class NotFound extends Data.TaggedClass("NotFound")<{ readonly command: string }> {
  get message(): string {
    return `command ${JSON.stringify(this.command)} not found: install it, or give its path`
  }
}

/**
 * The command exists, but the process could not be started.
 *
 * @category Errors
 * @since 0.1.0
 */
export class CannotStart extends Data.TaggedClass("CannotStart")<{ readonly detail: string }> {
  get message(): string {
    return `cannot start: ${this.detail}`
  }
}

/** How a process ended, as far as we know. */
interface Ended {
  readonly exitCode: number | undefined
  readonly signal: string | undefined
  /** The last lines of its standard error, with secrets redacted. */
  readonly stderr: ReadonlyArray<string>
}

/**
 * The process ended before it was ready.
 *
 * @category Errors
 * @since 0.1.0
 */
export class DiedAtStart extends Data.TaggedClass("DiedAtStart")<Ended> {
  get message(): string {
    return `ended before it was ready (${describeEnd(this)})${lastLines(this.stderr)}`
  }
}

/**
 * The server was not ready in time (`startTimeout`).
 *
 * @category Errors
 * @since 0.1.0
 */
export class NoHandshake extends Data.TaggedClass("NoHandshake")<{
  readonly millis: number
  /** The first line on its standard output that was not an MCP message, if there was one. */
  readonly garbage: string | undefined
  readonly stderr: ReadonlyArray<string>
}> {
  get message(): string {
    const garbage =
      this.garbage === undefined
        ? ""
        : `; its standard output is not MCP, but begins with ${JSON.stringify(this.garbage)}`
    return `not ready within ${this.millis} ms${garbage}${lastLines(this.stderr)}`
  }
}

/**
 * The server answered `initialize` or `tools/list` with an error, or with something that we cannot use.
 *
 * @category Errors
 * @since 0.1.0
 */
export class BadAnswer extends Data.TaggedClass("BadAnswer")<{
  readonly detail: string
  readonly stderr: ReadonlyArray<string>
}> {
  get message(): string {
    return `${this.detail}${lastLines(this.stderr)}`
  }
}

/**
 * Nothing answers at the URL, the connection breaks, or the answer is not MCP.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Unreachable extends Data.TaggedClass("Unreachable")<{ readonly detail: string }> {
  get message(): string {
    return this.detail === "" ? "the connection broke" : this.detail
  }
}

/**
 * The server requires authentication (HTTP 401) or denies access (403).
 *
 * @category Errors
 * @since 0.1.0
 */
export class Unauthorized extends Data.TaggedClass("Unauthorized")<{
  readonly status: 401 | 403
  /**
   * What is wrong with the login, or with the entry's `authProvider`. Absent if its `headers` are to blame.
   *
   * @since 0.7.0
   */
  readonly detail?: string
}> {
  get message(): string {
    return unauthorized(this.status, this.detail)
  }
}

/**
 * We do not support the protocol version of the server.
 *
 * @category Errors
 * @since 0.1.0
 */
export class UnsupportedVersion extends Data.TaggedClass("UnsupportedVersion")<{
  readonly version: string
  /** The versions that we support, newest first. */
  readonly supported: ReadonlyArray<string>
}> {
  get message(): string {
    return `unsupported MCP version ${JSON.stringify(this.version)}; supported: ${this.supported.join(", ")}`
  }
}

/**
 * The configuration has contracts or `excludeTools` for tools that the server does not offer, or names parameters that a tool does not have.
 *
 * @category Errors
 * @since 0.1.0
 */
export class UnknownTools extends Data.TaggedClass("UnknownTools")<{
  readonly faults: ReadonlyArray<ConfigFault>
}> {
  get message(): string {
    return this.faults.map(({ message, pointer }) => `${pointer}: ${message}`).join("; ")
  }
}

/**
 * @since 0.1.0
 */
export type ServerReason =
  | NotFound
  | CannotStart
  | DiedAtStart
  | NoHandshake
  | Unreachable
  | Unauthorized
  | UnsupportedVersion
  | BadAnswer
  | UnknownTools

/**
 * A server that could not be used, and why.
 *
 * @since 0.1.0
 */
export interface ServerFailure {
  readonly server: string
  readonly reason: ServerReason
}

/**
 * Some servers cannot be used. The others were ended again.
 *
 * @category Errors
 * @since 0.1.0
 */
export class ServersFailed extends Data.TaggedClass("ServersFailed")<{
  readonly servers: ReadonlyArray<ServerFailure>
}> {
  get message(): string {
    return this.servers
      .map(({ reason, server }) => `MCP server ${JSON.stringify(server)}: ${reason.message}`)
      .join("\n")
  }
}

/**
 * @since 0.1.0
 */
export type Reason = BadConfig | ServersFailed

/**
 * The servers of a configuration cannot be used. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class McpError extends Data.TaggedError("McpError")<{ readonly reason: Reason }> {
  override get message(): string {
    return this.reason.message
  }
}

const lastLines = (lines: ReadonlyArray<string>): string =>
  lines.length === 0 ? "" : `; last lines on its standard error:\n${lines.map((line) => `  | ${line}`).join("\n")}`

/** @internal */
export const unauthorized = (status: 401 | 403, detail?: string): string =>
  status === 401
    ? `authentication required (HTTP 401): ${detail ?? 'the token in "headers" is missing, wrong or expired'}`
    : `access denied (HTTP 403): ${detail ?? 'the token in "headers" does not allow this'}`

/** @internal */
export const describeEnd = ({ exitCode, signal }: Pick<Ended, "exitCode" | "signal">): string =>
  signal !== undefined ? `signal ${signal}` : exitCode === undefined ? "exit code unknown" : `exit code ${exitCode}`
