/**
 * Shared by `run` and `runSession`: checks their options, and provides the services that the options stand for.
 */
import * as Journal from "@toolscope/core/Journal"
import * as Effect from "effect/Effect"
import { checkFunction } from "../arguments.ts"
import { currentScope } from "../asyncContext.ts"
import {
  checkQuestionOptions,
  checkSomebodyAnswers,
  provideQuestions,
  questionOptions
} from "../questions/answering.ts"
import { HasToolList, journalOf, Tools } from "./fanout.ts"
import type { OwnerOptions } from "./runTypes.ts"

export const ownerOptions = ["tools", "onEvent", ...questionOptions]

/** Without a journal, the core builds no events. But a run in an atomic scope would then write to the journal around that scope. */
const journalFor = (onEvent: OwnerOptions["onEvent"]): Journal.Journal | undefined =>
  onEvent === undefined && currentScope() === undefined ? undefined : journalOf(onEvent)

export const provideOwner = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  options: Partial<OwnerOptions>
): Effect.Effect<A, E, R> =>
  provideQuestions(effect, options).pipe(
    Effect.provideService(Journal.Current, journalFor(options.onEvent)),
    Effect.provideService(Tools, options.tools ?? []),
    Effect.provideService(HasToolList, options.tools !== undefined)
  )

export const checkOwner = (where: string, options: Partial<OwnerOptions>): void => {
  checkFunction(where, "onEvent", options.onEvent)
  checkQuestionOptions(where, options)
  checkSomebodyAnswers(where, options)
}
