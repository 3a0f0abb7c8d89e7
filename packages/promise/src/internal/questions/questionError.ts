/**
 * Errors about questions. Their reasons are plain data.
 */
import { ReasonError } from "../reasonError.ts"

/**
 * Why a reply to a question was not accepted. The question stays as it was.
 *
 * | `_tag` | means |
 * | --- | --- |
 * | `UnknownQuestion` | no question has this id; `open` lists the open ones |
 * | `MalformedAnswer` | the answer does not match the schema of the question; `issues` says where |
 * | `AlreadyAnswered` | somebody else was first |
 * | `Withdrawn` | the question has expired, or the call that asked was stopped or has ended |
 *
 * @since 0.1.0
 */
export type QuestionRefusal =
  | { readonly _tag: "UnknownQuestion"; readonly id: string; readonly open: ReadonlyArray<string> }
  | {
      readonly _tag: "MalformedAnswer"
      readonly id: string
      readonly issues: ReadonlyArray<{ readonly pointer: string; readonly message: string }>
    }
  | { readonly _tag: "AlreadyAnswered"; readonly id: string; readonly by?: string }
  | { readonly _tag: "Withdrawn"; readonly id: string; readonly why: string }
  | { readonly _tag: "ForReviewer"; readonly id: string }

/**
 * A reply to a question was not accepted. `reason._tag` says why.
 *
 * @category Errors
 * @since 0.1.0
 */
export class QuestionError extends ReasonError<QuestionRefusal> {
  readonly _tag = "QuestionError"
  override readonly name = "QuestionError"
}

/**
 * A person refused, or nobody answered in time. `ask` rejects with this error. If the handler lets it through, the call ends as `Denied`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class DeniedError extends Error {
  readonly _tag = "DeniedError"
  override readonly name = "DeniedError"
  /** True if nobody answered in time. */
  readonly expired: boolean
  /** The person who refused, if that is known. */
  declare readonly by?: string
  declare readonly why?: string

  constructor(
    { by, expired, why }: { readonly expired: boolean; readonly by?: string; readonly why?: string },
    message: string
  ) {
    super(message)
    this.expired = expired
    if (by !== undefined) this.by = by
    if (why !== undefined) this.why = why
  }
}
