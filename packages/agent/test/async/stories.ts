/**
 * Draws a story from a seed, and plays it: a chat in which the model starts, awaits and stops calls, while a person and deploys interfere.
 */
import type { Chat } from "@toolscope/agent"
import type { Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import * as Scope from "effect/Scope"
import { withChats } from "./chatting.ts"
import { call, type Known, mailTo, type Step, stop, wait, World } from "./world.ts"

/** One tool, which the model calls once, under its name as the id. */
export interface Work {
  readonly name: string
  readonly kind: "read" | "write" | "mail" | "broken"
  readonly seconds: number
  readonly resource: string | undefined
  readonly isBackground: boolean
}

const moves = ["work", "work", "wait", "stop", "answer", "repeat"] as const
const upsets = [
  "write",
  "interject",
  "stop",
  "stopReply",
  "regenerate",
  "edit",
  "restart",
  "dropTool",
  "dropOption"
] as const

export interface Story {
  readonly turns: ReadonlyArray<{ readonly move: (typeof moves)[number]; readonly work: ReadonlyArray<Work> }>
  readonly upsets: ReadonlyArray<{ readonly after: number; readonly what: (typeof upsets)[number] }>
  readonly concurrency: number
  readonly hasRule: boolean
}

const pick = <const A>(all: ReadonlyArray<A>): Effect.Effect<A> =>
  Effect.map(Random.next, (share) => all[Math.floor(share * all.length)]!)

const drawWork = Effect.fnUntraced(function* (name: string, isFirst: boolean): Effect.fn.Return<Work> {
  const kind = yield* pick(isFirst ? ["mail", "mail", "write"] : ["read", "write", "write", "broken"])
  return {
    name: kind === "mail" ? kind : name,
    kind,
    seconds: yield* pick([0, 1, 3, 7, 20, 45]),
    resource: yield* pick([undefined, undefined, "file"]),
    isBackground: yield* pick([false, false, false, true])
  }
})

const drawTurn = Effect.fnUntraced(function* (turn: number) {
  const move = turn === 0 ? "work" : yield* pick(moves)
  const work = move === "work" ? [yield* drawWork(`a${turn}`, turn === 0), yield* drawWork(`b${turn}`, false)] : []
  return { move, work }
})

const drawUpset = Effect.all({ after: pick([1.5, 3.5, 6.5, 12.5, 30.5]), what: pick(upsets) })

export const draw = (seed: number): Story =>
  Effect.all({
    turns: Effect.forEach([0, 1, 2, 3, 4], drawTurn),
    upsets: Effect.all([drawUpset, drawUpset, drawUpset]),
    concurrency: pick([1, 2, 8]),
    hasRule: pick([false, true])
  }).pipe(Random.withSeed(seed), Effect.runSync)

export const listWork = ({ turns }: Story): ReadonlyArray<Work> => turns.flatMap(({ work }) => work)

const toolOf = (w: World, { kind, name, resource, seconds }: Work): Tool.Any => {
  if (kind === "read") return w.read(name, seconds, resource)
  if (kind === "write") return w.write(name, seconds, resource === undefined ? {} : { resource })
  return kind === "mail" ? w.mail(seconds) : w.broken(name, seconds)
}

/** Makes each move once, whatever becomes of its response. */
const modelOf = (story: Story): Step => {
  const turns = [...story.turns]
  return ({ made, running }: Known) => {
    const { move, work = [] } = turns.shift() ?? {}
    const id = `${move}${turns.length}`
    const target = [...running][0] ?? listWork(story).find(({ name }) => made.has(name))?.name
    if (move === "work") return work.map(({ kind, name }) => (kind === "mail" ? mailTo(name) : call(name)))
    if (move === "wait") return [wait(id, { seconds: 10 })]
    if (move === "stop" && target !== undefined) return [{ ...stop(target), id }]
    if (move === "repeat" && running.has("mail")) return [mailTo(id)]
    return move === undefined ? undefined : { text: "Soon.", after: 1_000 }
  }
}

/** Longer than all calls of a story in a row. */
const settle = Effect.sleep("10 minutes")

/** Returns what the tools did, and what the client saw. The person has the last word. */
export const play = async (story: Story) => {
  const w = new World()
  const all = listWork(story).map((work) => ({ ...work, tool: toolOf(w, work) }))
  let events: ReadonlyArray<any> = []
  let stillOpen = 0
  await withChats(w, [modelOf(story)], function* (start) {
    let kept = all
    let asyncAfter: string | undefined = "2 seconds"
    let scope = yield* Scope.make()
    const open = (): Effect.Effect<Chat.Service, any, any> =>
      start({
        tools: kept.filter(({ isBackground }) => !isBackground).map(({ tool }) => tool),
        background: kept.filter(({ isBackground }) => isBackground).map(({ tool }) => tool),
        fanout: { concurrency: story.concurrency },
        asyncAfter,
        ...(story.hasRule && { authorize: () => "allow" })
      }).pipe(Scope.provide(scope))
    let chat: Chat.Service = yield* open()
    let last: number = yield* chat.send("c", "Go")
    for (const { after, what } of story.upsets) {
      yield* Effect.sleep(after * 1_000)
      if (what === "write" || what === "interject") last = yield* chat.send("c", "And?", { stop: what === "interject" })
      else if (what === "stop" || what === "stopReply") yield* chat.stop("c", { keepBackground: what === "stopReply" })
      else if (what === "regenerate") last = yield* chat.regenerate("c")
      else if (what === "edit") last = yield* chat.send("c", "Or rather", { replaces: last })
      else {
        if (what === "dropTool") kept = kept.filter(({ name }) => name !== "b0")
        if (what === "dropOption") asyncAfter = undefined
        yield* Scope.close(scope, Exit.void)
        scope = yield* Scope.make()
        chat = yield* open()
      }
    }
    yield* settle
    yield* Effect.andThen(chat.send("c", "Thanks"), settle)
    events = yield* chat.history("c")
    stillOpen = w.open
    yield* Scope.close(scope, Exit.void)
  })
  return { w, events, stillOpen }
}
