/**
 * A reason of `QuestionError` that no longer occurs.
 */
import * as Data from "effect/Data"

/**
 * The question belongs to a fan-out that was suspended.
 *
 * @deprecated Such an answer now fails as `Withdrawn`.
 * @category Deprecated
 * @since 0.1.0
 */
export class ResumeFirst extends Data.TaggedClass("ResumeFirst")<{ readonly id: string }> {
  get message(): string {
    return `${this.id} belongs to a fan-out that was suspended: resume it from its snapshot, with the answer`
  }
}
