/**
 * Shared by `run` and `runSession`: checks their options, and provides the services that the options stand for.
 */
import * as Journal from "@toolscope/core/Journal"
import * as Effect from "effect/Effect"
import { checkFunction } from "../arguments.ts"
import { currentScope } from "../asyncContext.ts"
import {
  checkQuestionOptions,
  checkQuestionsHaveAnswerer,
  provideQuestions,
  questionOptionNames
} from "../questions/answering.ts"
import { HasToolList, makeEventJournal, Tools } from "./fanout.ts"
import type { OwnerOptions } from "./runTypes.ts"

export const topLevelOptionNames = ["tools", "onEvent", ...questionOptionNames]

/**
 * Provides no journal if nobody listens, because the core then builds no events. A run in an atomic scope always gets one,
 * or it would write to the journal around that scope.
 */
const journalFor = (onEvent: OwnerOptions["onEvent"]): Journal.Journal | undefined =>
  onEvent === undefined && currentScope() === undefined ? undefined : makeEventJournal(onEvent)

export const provideTopLevelServices = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  options: Partial<OwnerOptions>
): Effect.Effect<A, E, R> =>
  provideQuestions(effect, options).pipe(
    Effect.provideService(Journal.Current, journalFor(options.onEvent)),
    Effect.provideService(Tools, options.tools ?? []),
    Effect.provideService(HasToolList, options.tools !== undefined)
  )

export const checkTopLevelOptions = (apiName: string, options: Partial<OwnerOptions>): void => {
  checkFunction(apiName, "onEvent", options.onEvent)
  checkQuestionOptions(apiName, options)
  checkQuestionsHaveAnswerer(apiName, options)
}
