/**
 * Asks questions on a terminal. Also exports everything from `Questions` of `@toolscope/core`.
 *
 * The terminal shows one question at a time, while other calls continue. If a question expires, is withdrawn, or is answered
 * elsewhere, it disappears, together with what was typed. The terminal never answers by itself.
 *
 * @category Ask people
 * @since 0.1.0
 */
import { Questions, type Question, type QuestionError } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Semaphore from "effect/Semaphore"
import { userInfo } from "node:os"
import type { Readable, Writable } from "node:stream"
import { read } from "./internal/terminal/answer.ts"
import * as Lines from "./internal/terminal/lines.ts"
import { describe, says } from "./internal/terminal/text.ts"

export * from "@toolscope/core/Questions"

/**
 * @since 0.1.0
 */
export interface TerminalOptions {
  /** The input for answers. Default: standard input. */
  readonly input?: Readable
  /** The output for questions. Default: standard error, because standard output belongs to results. */
  readonly output?: Writable
  /** The name of the person who answers. Default: the user of this process. */
  readonly by?: string
}

/**
 * Asks on the terminal. Shows the question with its call and tool, and the parameters of a call that needs approval.
 * If the tool will get other values, because of defaults or transforms, the terminal shows those too. Invisible characters
 * appear as codes, and a text with line breaks appears as its lines.
 *
 * Answer an approval with `y`, `n`, or `n` and a reason. `y {"euros": 80}` approves with that parameter changed, and keeps
 * the others. Answer other questions with JSON, or with plain text if the schema
 * wants text. If an answer is invalid, the terminal says why and asks again. Ctrl-D leaves a question open. When only such
 * questions remain, the fan-out is suspended.
 *
 * Beyond 10,000 characters, long texts and lists are shortened, with a note that says by how much. Secret answers stay
 * hidden while you type, if both input and output are a terminal. A withdrawn question disappears with what you had
 * typed. Input is ignored for 50 ms after a question appears, or 500 ms if it replaces a withdrawn one, so that a late
 * `y` cannot approve the wrong call.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan, Question } from "@toolscope/core"
 * import { Questions } from "@toolscope/node"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 * import { PassThrough, Readable } from "node:stream"
 *
 * const plan = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)
 * const typed = Questions.terminal({ input: Readable.from(["attic\n101\n"]), output: new PassThrough() })
 * console.log(await Effect.runPromise(Fanout.run(plan).pipe(Effect.provide(typed)))) // => 101
 * ```
 *
 * @category Ask people
 * @since 0.1.0
 */
export const terminal = (options: TerminalOptions = {}): Layer.Layer<never> =>
  Layer.effect(
    Questions.Current,
    Effect.gen(function* () {
      const { by = userName(), input = process.stdin, output = process.stderr } = options
      const who = by === undefined ? {} : { by }
      const lines = yield* Lines.make(input, output)
      const turn = yield* Semaphore.make(1)
      const show = (text: string) => Effect.sync(() => void output.write(text))
      let open = 0
      let hasChanged = false

      /** Shows the question and reads its answer. Returns `None` if the question stays open. */
      const reply = (question: Question.Question, wrong: string | undefined): Effect.Effect<Option.Option<unknown>> =>
        Effect.gen(function* () {
          yield* show(describe(question) + (wrong === undefined ? "" : says(wrong)))
          for (;;) {
            const changed = hasChanged
            hasChanged = false
            const isHidden = (question.schema as { readonly writeOnly?: boolean }).writeOnly === true
            const line = yield* lines.next(changed, () => (open > 1 ? `(${open - 1} more) > ` : "> "), isHidden)
            if (Option.isNone(line)) {
              yield* show("\n" + says("no answer was given"))
              return line
            }
            if (line.value.trim() === "") continue
            const answer = read(question, line.value)
            if (Result.isSuccess(answer)) return Option.some(answer.success)
            yield* show(says(answer.failure))
          }
        }).pipe(
          Effect.onInterrupt(() => {
            hasChanged = true
            return show("\n" + says("this question was withdrawn"))
          }),
          turn.withPermits(1)
        )

      const ask = (question: Question.Question, { answer }: Questions.Answers, wrong?: string): Effect.Effect<void> =>
        Effect.flatMap(reply(question, wrong), (given) => {
          if (Option.isNone(given)) return Effect.void
          return Effect.catch(answer(question.id, given.value, who), ({ reason }: QuestionError.QuestionError) =>
            // queue again: the terminal may show another question by now
            reason._tag === "MalformedAnswer"
              ? ask(question, { answer } as Questions.Answers, reason.message)
              : show(says(reason.message))
          )
        })

      return {
        asksRepeats: true,
        whenOnlyQuestionsRemain: "suspend" as const,
        asked: (question, answers) =>
          Effect.suspend(() => {
            open++
            return Effect.ensuring(
              ask(question, answers),
              Effect.sync(() => open--)
            )
          })
      } satisfies Questions.Policy
    })
  )

/** Some systems have no name for the user. */
const userName = (): string | undefined => {
  try {
    return userInfo().username
  } catch {
    return undefined
  }
}
