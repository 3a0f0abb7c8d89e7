/**
 * Makes the `ChatHooks` for one run of a chat.
 */
import { Session, type Tool } from "@toolscope/core"
import { Principal } from "@toolscope/core/internal/shared/authorize"
import type { Watcher } from "@toolscope/core/internal/shared/turnOptions"
import type * as Log from "@toolscope/core/Log"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { ChatHooks, RunningInBackground } from "../../loop/chat/chatHooks.ts"
import { haltByModel } from "../../loop/chat/signals.ts"
import type { Settings } from "../../options/chat.ts"
import type { Requests, Store } from "../../options/host.ts"
import { findNewest, ofLastReply } from "../approvals/newestContext.ts"
import { principalOf } from "../approvals/principal.ts"
import { listCalls } from "../background/backgroundCalls.ts"
import type { Stored } from "../records.ts"
import type { User } from "./user.ts"
import { dropCalls } from "../methods/rewinds.ts"
import { retryDuringOutage, type Writer } from "../events/writer.ts"
import { MakeSteps, MarkedTools } from "../../model/steps.ts"
import { pageOf } from "../events/page.ts"

interface Around {
  readonly log: Store
  readonly chat: string
  readonly owner: string | undefined
  readonly user: User
  readonly requests: Requests
  readonly writer: Writer
  readonly guard: Watcher
  readonly control: ReadonlyArray<Log.Mail>
  readonly direct: (tool: Tool.Any) => Tool.Any
}

export const linkOf = Effect.fnUntraced(function* (
  { chat, control, direct, guard, log, owner, requests, user, writer }: Around,
  settings: Settings
): Effect.fn.Return<ChatHooks, Log.LogError> {
  const { outside } = user
  const newest = findNewest(log, chat, Effect.succeed([]))
  const principal = principalOf({ chat, log, newest, user, written: () => guard.memory.written }, settings)
  const replied = yield* ofLastReply(chat, control)
  const adopt = (made: Context.Context<never>) =>
    replied === undefined ? Effect.void : outside(Effect.provideContext(principal.adopt(replied), made))
  const withPrincipal = memoize((made: Context.Context<never>) => Context.add(made, Principal, principal))
  const stored = <A>(effect: Stored<A>): Effect.Effect<A> => outside(Effect.orDie(retryDuringOutage(effect)))
  const stopForModel = Effect.fnUntraced(function* (calls: ReadonlyArray<RunningInBackground>) {
    for (const { session } of calls) yield* Session.send(log, session, haltByModel)
    for (const { session } of calls) yield* requests.run(session)
  })
  let last = Context.empty()
  return {
    watcher: guard,
    askedTurn: writer.transcript.askedTurn,
    beforeFinished: Effect.orDie(writer.flush),
    awaitCallback: user.awaitCallback,
    beforeEnd: Effect.flatMap(writer.hasTicks, (hasTicks) => (hasTicks ? Effect.void : Effect.interrupt)),
    observe: writer.observe,
    page: yield* pageOf(writer),
    makeSteps: yield* MakeSteps,
    markedTools: yield* MarkedTools,
    onWritten: (turn, piece) => writer.add(writer.transcript.ofWritten(turn, piece)),
    onAbandonedCall: (id, call) => writer.transcript.noteChange(id, call),
    isPersonal: owner !== undefined || settings.services !== undefined,
    servicesFor: (context) =>
      Effect.tap(
        Effect.map(user.services(context), (made) => (last = withPrincipal(made))),
        adopt
      ),
    instructions: Effect.suspend(() => user.instructions(last)),
    toolForDirectCall: direct,
    listBackground: Effect.map(stored(listCalls(log, chat)), (calls) => calls.filter(({ isFinished }) => !isFinished)),
    stopBackground: (calls) => stored(stopForModel(calls)),
    onDrop: (from, to) => stored(dropCalls(log, requests, guard, chat, [from, to]))
  }
})
