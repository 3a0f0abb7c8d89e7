/**
 * The errors of isolated tools, besides those that the function itself throws:
 *
 * - {@link NotStarted}: the function was not called, so nothing happened. Every isolated tool can fail with this error.
 * - {@link NoAnswer}: the function was called, but its process or worker ended without an answer. The call fails with a
 *   `CallError` (`Rejected`) that contains this error. If the tool acts, its outcome is `Unknown`.
 *
 * @category Errors
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import * as Schema from "effect/Schema"

/**
 * The process or worker did not start. Check the limits for processes, memory and open files.
 *
 * @category Errors
 * @since 0.1.0
 */
export const CannotSpawn = Schema.TaggedStruct("CannotSpawn", { detail: Schema.String })

/**
 * The process or worker failed before the module was loaded.
 *
 * @category Errors
 * @since 0.1.0
 */
export const CannotLoad = Schema.TaggedStruct("CannotLoad", { module: Schema.String, detail: Schema.String })

/**
 * The module has no function of this name.
 *
 * @category Errors
 * @since 0.1.0
 */
export const NoSuchExport = Schema.TaggedStruct("NoSuchExport", {
  module: Schema.String,
  export: Schema.String,
  detail: Schema.String
})

/**
 * The parameters cannot be written as JSON.
 *
 * @category Errors
 * @since 0.1.0
 */
export const BadParameters = Schema.TaggedStruct("BadParameters", { detail: Schema.String })

/**
 * The attempt was stopped before the function was called.
 *
 * @category Errors
 * @since 0.1.0
 */
export const StoppedBefore = Schema.TaggedStruct("StoppedBefore", {})

/**
 * @category Errors
 * @since 0.1.0
 */
export const NotStartedReason = Schema.Union([CannotSpawn, CannotLoad, NoSuchExport, BadParameters, StoppedBefore])

/**
 * The function was not called, so nothing has changed. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class NotStarted extends Schema.TaggedError<NotStarted>()("IsolatedNotStarted", { reason: NotStartedReason }) {
  override get message(): string {
    const { reason } = this
    switch (reason._tag) {
      case "CannotSpawn":
        return `the process or worker did not start: ${reason.detail}`
      case "CannotLoad":
        return `cannot load module ${reason.module}: ${reason.detail}`
      case "NoSuchExport":
        return `module ${reason.module} has no function ${JSON.stringify(reason.export)}: ${reason.detail}`
      case "BadParameters":
        return `cannot send the parameters: ${reason.detail}`
      case "StoppedBefore":
        return "stopped before the function was called"
    }
  }
}

interface Output {
  /** The last lines of standard output, without the values of `env`. */
  readonly stdout: ReadonlyArray<string>
  /** The last lines of standard error, without the values of `env`. */
  readonly stderr: ReadonlyArray<string>
}

/**
 * The process or worker ended by itself: it crashed, called `process.exit`, or ran out of memory.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Crashed extends Data.TaggedClass("Crashed")<
  Output & {
    readonly exitCode: number | undefined
    readonly signal: string | undefined
    /** True if the heap was full. */
    readonly outOfMemory: boolean
    /** The error that a worker threw outside its function. */
    readonly error: string | undefined
  }
> {
  get message(): string {
    const how =
      this.error ??
      (this.signal !== undefined
        ? `signal ${this.signal}`
        : this.exitCode === undefined
          ? "unknown exit code"
          : `exit code ${this.exitCode}`)
    const hint = this.outOfMemory
      ? "; out of memory: raise the option memory, or do less in one call"
      : this.signal === "SIGKILL"
        ? "; killed from outside, perhaps because the system ran out of memory"
        : ""
    return `the function ended without an answer (${how})${hint}${lastLines(this.stderr)}`
  }
}

/**
 * The function did not end in time after a stop, and was killed with everything that it had started. Make the function listen
 * to its signal, or allow a longer `drain`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Killed extends Data.TaggedClass("Killed")<Output & { readonly processes: number }> {
  get message(): string {
    const others = this.processes > 1 ? `, with ${this.processes - 1} processes that it had started` : ""
    return `the function did not end after its stop, and was killed${others}${lastLines(this.stderr)}`
  }
}

/**
 * The answer was too large, so the function was killed.
 *
 * @category Errors
 * @since 0.1.0
 */
export class AnswerTooLarge extends Data.TaggedClass("AnswerTooLarge")<Output & { readonly limit: number }> {
  get message(): string {
    return `the answer has more than ${this.limit} bytes: write it to a file, and return the name of the file`
  }
}

/**
 * The function returned an Effect that died.
 *
 * @category Errors
 * @since 0.1.0
 */
export class EffectDied extends Data.TaggedClass("EffectDied")<Output & { readonly defect: Error }> {
  get message(): string {
    return `the Effect died: ${this.defect.name}: ${this.defect.message}`
  }
}

/**
 * @since 0.1.0
 */
export type NoAnswerReason = Crashed | Killed | AnswerTooLarge | EffectDied

/**
 * The function was called, but gave no answer. It may have changed something. Match on `reason._tag`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class NoAnswer extends Data.TaggedError("IsolatedNoAnswer")<{ readonly reason: NoAnswerReason }> {
  override get message(): string {
    return this.reason.message
  }
}

/**
 * Invalid options of a tool. Lists all mistakes.
 *
 * @category Errors
 * @since 0.1.0
 */
export class BadOptions extends Data.TaggedError("IsolatedBadOptions")<{
  readonly tool: string
  readonly faults: ReadonlyArray<string>
}> {
  override get message(): string {
    return `Isolated.tool(${JSON.stringify(this.tool)}): ${this.faults.join("; ")}`
  }
}

const lastLines = (lines: ReadonlyArray<string>): string =>
  lines.length === 0 ? "" : `; last lines of standard error:\n${lines.map((line) => `  | ${line}`).join("\n")}`
