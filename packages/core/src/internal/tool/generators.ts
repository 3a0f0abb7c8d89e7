/** Runs an `execute` that is written as a generator, as tools of the AI SDK are that report progress. */
import type { Progress } from "../../Format.ts"

type AnyGenerator = AsyncGenerator<unknown, unknown> | Generator<unknown, unknown>

interface Reporter {
  readonly progress: (progress: Progress) => void
}

/** Streams and arrays are iterable too, but they are values. */
const isGenerator = (u: unknown): u is AnyGenerator => {
  try {
    const tag = (u as { readonly [Symbol.toStringTag]?: unknown } | undefined)?.[Symbol.toStringTag]
    return tag === "AsyncGenerator" || tag === "Generator"
  } catch {
    // a proxy may refuse to be read
    return false
  }
}

const runToCompletion = async (generator: AnyGenerator, { progress }: Reporter): Promise<unknown> => {
  let lastYielded: unknown
  for (let done = 1; ; done++) {
    const next = await generator.next()
    if (next.done === true) return next.value === undefined ? lastYielded : next.value
    lastYielded = next.value
    progress(typeof lastYielded === "string" ? { done, message: lastYielded } : { done })
  }
}

/** The result of `execute`. For a generator, that is the value that it returns, or else the last one that it yields. Each `yield` is progress. */
export const resolveGeneratorResult = (returned: unknown, reporter: Reporter): unknown =>
  isGenerator(returned) ? runToCompletion(returned, reporter) : returned

export const withGenerators =
  <P, C extends Reporter>(execute: (params: P, context: C) => unknown) =>
  (params: P, context: C): PromiseLike<unknown> =>
    resolveGeneratorResult(execute(params, context), context) as PromiseLike<unknown>
