/**
 * Makes the `Link` for one run of a chat.
 */
import type { Tool } from "@toolscope/core"
import { Principal } from "@toolscope/core/internal/shared/authorize"
import type { Guard } from "@toolscope/core/internal/shared/guard"
import type * as Log from "@toolscope/core/Log"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Fiber from "effect/Fiber"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Link } from "../loop/link.ts"
import type { Settings } from "../options/chat.ts"
import type { Requests, Store } from "../options/host.ts"
import { findNewest, ofLastReply } from "./approvals/newestContext.ts"
import { principalOf } from "./approvals/principal.ts"
import { current, servicesOf } from "./current.ts"
import { dropCalls } from "./rewinds.ts"
import { patiently, type Writer } from "./events/writer.ts"
import { MakeSteps } from "../model/steps.ts"
import { pageOf } from "./events/page.ts"

interface Around {
  readonly log: Store
  readonly chat: string
  readonly owner: string | undefined
  readonly requests: Requests
  readonly writer: Writer
  readonly guard: Guard
  readonly control: ReadonlyArray<Log.Mail>
  readonly direct: (tool: Tool.Any) => Tool.Any
}

/** The services of the user live as long as the scope. */
export const linkOf = Effect.fnUntraced(function* (
  { chat, control, direct, guard, log, owner, requests, writer }: Around,
  settings: Settings
): Effect.fn.Return<Link, Log.LogError, Scope.Scope> {
  const { instructions, services } = settings
  const newest = findNewest(log, chat, Effect.succeed([]))
  const principal = yield* principalOf({ chat, log, newest, written: () => guard.memory.written }, settings)
  const replied = yield* ofLastReply(chat, control)
  const adopt = (made: Context.Context<never>) =>
    replied === undefined ? Effect.void : outside(Effect.provideContext(principal.adopt(replied), made))
  const around = yield* Effect.context<Scope.Scope>()
  /** Inside the stored program, every pause and fan-out of this effect would become a part of its log. */
  const outside = <A>(effect: Effect.Effect<A, never, Scope.Scope>): Effect.Effect<A> =>
    Effect.acquireUseRelease(
      Effect.sync(() => Effect.runForkWith(around)(effect)),
      Fiber.join,
      Fiber.interrupt
    )
  let last: { readonly context: Schema.Json | undefined; readonly made: Context.Context<never> } | undefined
  const written = Effect.flatMap(current, (user) => {
    const text = typeof instructions === "function" ? instructions(user) : instructions
    return Effect.isEffect(text) ? text : Effect.succeed(text)
  })
  return {
    observe: writer.observe,
    page: yield* pageOf(writer),
    makeSteps: yield* MakeSteps,
    onWritten: (turn, piece) => writer.add(writer.transcript.ofWritten(turn, piece)),
    isPersonal: owner !== undefined || services !== undefined,
    servicesFor: (context) =>
      Effect.suspend(() =>
        last !== undefined && Equal.equals(last.context, context)
          ? Effect.succeed(last.made)
          : Effect.map(
              outside(servicesOf(services, { id: chat, owner, context })),
              (made) => (last = { context, made: Context.add(made, Principal, principal) }).made
            )
      ).pipe(Effect.tap(adopt)),
    instructions: Effect.suspend(() =>
      typeof instructions === "function"
        ? outside(Effect.provideContext(Effect.orDie(written), last!.made))
        : Effect.succeed(instructions)
    ),
    direct,
    onDrop: (from, to) => outside(Effect.orDie(patiently(dropCalls(log, requests, guard, chat, [from, to]))))
  }
})
