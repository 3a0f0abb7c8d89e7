/**
 * Watches the requests to models, the ticks and the events in this process. Loading this module installs the hooks.
 *
 * - **Only stable names.** The same hooks run in two commits. So they rely on public modules, the keys of services, stored
 *   keys and the interfaces of our dependencies, and never on a private file or function.
 * - **Everything has a reader.** Runs and agents build no events that nobody reads, so the hooks read those of all.
 */
import type * as Core from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { registerHooks } from "node:module"
import { pathToFileURL } from "node:url"
import { serialize } from "./normalize.ts"
import { replaceCrypto } from "./random.ts"
import type { Entry, Kind, Trace } from "./recordings.ts"

/** Absent between tests. */
let entries: Array<Entry> | undefined

export const beginTrace = (): void => {
  entries = []
}

export const endTrace = (): Trace => {
  const trace = entries ?? []
  entries = undefined
  return trace
}

const record = (kind: Kind, seen: object): void => void entries?.push([kind, serialize(kind, seen)])

type Fields = Readonly<Record<string, unknown>>

const isTick = ({ parts, seq }: Fields): boolean => typeof seq === "number" && Array.isArray(parts)

/** Each of our logs stores a tick as JSON. */
const watchTicks = (): void => {
  const { stringify } = JSON
  JSON.stringify = (...args: [value: unknown]): string => {
    const text = stringify(...args)
    // reads the text, because a second look at the value would run its getters again
    const mayBeTick = typeof text === "string" && text.startsWith("{") && text.includes('"parts":')
    const fields = mayBeTick ? (JSON.parse(text) as Fields) : {}
    if (isTick(fields)) record("tick", fields)
    return text
  }
}

/** Rewritten dependencies find the recorder under this key. */
const recorderKey = "@toolscope/compat/recordRequest"
const recorder = `globalThis[Symbol.for("${recorderKey}")]`

/** Each records a request as a provider of `effect/ai`, or a mock model of the AI SDK, receives it. */
const rewrites: ReadonlyArray<readonly [module: RegExp, from: RegExp, to: string]> = [
  [
    /\/node_modules\/effect\/dist\/ai\/LanguageModel\.js$/,
    /params\.(generateText|streamText)\(options\)/g,
    `(${recorder}.ofEffect("$1", options), $&)`
  ],
  [
    /\/node_modules\/(ai|@ai-sdk\/core)\/dist\/test[^.]*\.js$/,
    /this\.(doGenerate|doStream) = async \(options\) => \{/g,
    `$& ${recorder}.ofAiSdk("$1", options);`
  ]
]

const watchModels = async (): Promise<void> => {
  registerHooks({
    load: (url, context, next) => {
      const loaded = next(url, context)
      const rewrite = rewrites.find(([module]) => module.test(url))
      if (rewrite === undefined) return loaded
      const source = typeof loaded.source === "string" ? loaded.source : new TextDecoder().decode(loaded.source)
      return { ...loaded, source: source.replace(rewrite[1], rewrite[2]) }
    }
  })
  const { describeRequest, isProbe } = await import("./effectRequest.ts")
  Reflect.set(globalThis, Symbol.for(recorderKey), {
    ofEffect: (method: string, request: Parameters<typeof describeRequest>[0]): void => {
      if (!isProbe(request)) record("model request", { method, ...describeRequest(request) })
    },
    ofAiSdk: (method: string, request: Fields): void =>
      record("AI SDK request", { method, ...request, abortSignal: undefined })
  })
}

/** Adds an observer to the default of the service through which `Agent.withLimits` hears all agents. */
const watchAgents = (): void => {
  const observers = [(event: object): void => record("agent event", event)]
  const prototypeOfKeys = Object.getPrototypeOf(Context.Service("@toolscope/compat/Sample")) as object
  Object.defineProperty(prototypeOfKeys, "defaultValue", {
    set(this: { readonly key: string }, own: () => unknown) {
      const value = this.key === "@toolscope/agent/Observers" ? () => observers : own
      Object.defineProperty(this, "defaultValue", { value, writable: true, enumerable: true, configurable: true })
    }
  })
}

/** A report is built when it is read, from all that the handlers returned. For a fiber, that takes minutes. */
const withoutReport = (event: Core.Journal.Event): object => {
  const keys = Object.keys(event).filter((key) => key !== "report")
  return Object.fromEntries(keys.map((key) => [key, Reflect.get(event, key)]))
}

/** Listens to each journal that a run looks up, and gives one to a run that has none. */
const watchRuns = async (): Promise<void> => {
  const { Attempt, Journal } = (await import(pathToFileURL("packages/core/src/index.ts").href)) as typeof Core
  type AnyFiber = Fiber.Fiber<unknown, unknown>
  const prototypeOfFibers = Object.getPrototypeOf(Effect.runFork(Effect.void)) as AnyFiber
  const getRef = Reflect.get(prototypeOfFibers, "getRef") as (this: AnyFiber, reference: unknown) => unknown
  const watched = new WeakSet<Core.Journal.Journal>()
  const findJournal = (fiber: AnyFiber): Core.Journal.Journal | undefined => {
    const provided = getRef.call(fiber, Journal.Current) as Core.Journal.Journal | undefined
    // a run inside a call inherits the journal of the outer run, unless it finds another one here
    const isInCall = getRef.call(fiber, Attempt.Current) !== undefined
    const journal = provided ?? (isInCall ? undefined : Journal.make({ write: () => {}, flush: Effect.void }))
    if (journal !== undefined && !watched.has(journal)) {
      watched.add(journal)
      journal.listen((event) => record("run event", withoutReport(event)))
    }
    return journal
  }
  Reflect.set(prototypeOfFibers, "getRef", function (this: AnyFiber, reference: unknown): unknown {
    return reference === Journal.Current ? findJournal(this) : getRef.call(this, reference)
  })
}

replaceCrypto()
watchTicks()
watchAgents()
await watchModels()
await watchRuns()
