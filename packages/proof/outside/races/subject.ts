/**
 * A subject models one bug. Its file exports `make(isFixed, io)` and `test(thing, io)`, where `io` stands for any fake wait.
 */
import { Cause, Effect, Exit, type Scope } from "effect"
import { globSync, readFileSync } from "node:fs"
import { basename, join } from "node:path"
import { pathToFileURL } from "node:url"

export interface Test {
  readonly actors: Readonly<Record<string, Effect.Effect<unknown, unknown>>>
  /** Gets the values of the actors that were not interrupted. */
  readonly check: (done: Record<string, unknown>) => Generator<Effect.Effect<unknown, unknown>, void>
}

export interface Version {
  readonly open: (io: Effect.Effect<void>) => Effect.Effect<Test, unknown, Scope.Scope>
  /** The subject uses real files, HTTP, PostgreSQL or a child process. */
  readonly isReal: boolean
}

export interface Subject {
  readonly name: string
  readonly buggy: Version
  readonly fixed: Version
  /** The lines that its author has marked with `// here`, as `file:line:`. */
  readonly places: ReadonlyArray<string>
}

const folder = join(import.meta.dirname, "subjects")

const load = async (name: string): Promise<Subject> => {
  const path = join(folder, name)
  const { make, test } = await import(pathToFileURL(path).href)
  const version = (isFixed: boolean): Version => ({
    open: (io) => Effect.map(make(isFixed, io) as Effect.Effect<unknown>, (thing): Test => test(thing, io)),
    isReal: /^(?:files|http|postgres|process)-/.test(basename(name))
  })
  const places = readFileSync(path, "utf8")
    .split("\n")
    .flatMap((line, i) => (line.includes("// here") ? `${basename(name)}:${i + 1}:` : []))
  return { name, buggy: version(false), fixed: version(true), places }
}

export const loadSubjects = (pattern: RegExp): Promise<ReadonlyArray<Subject>> =>
  Promise.all(
    globSync("*/*.mjs", { cwd: folder })
      .filter((name) => pattern.test(name))
      .sort()
      .map(load)
  )

/** The one judge of all ways: each actor that was not interrupted has succeeded, and the subject's check holds. */
export const judge = Effect.fnUntraced(function* (
  { check }: Test,
  exits: Readonly<Record<string, Exit.Exit<unknown, unknown>>>,
  interrupted: ReadonlyArray<string>
) {
  const done: Record<string, unknown> = {}
  for (const [name, exit] of Object.entries(exits)) {
    if (interrupted.includes(name)) continue
    if (Exit.isFailure(exit)) return yield* Effect.fail(`${name} did not succeed: ${Cause.pretty(exit.cause)}`)
    done[name] = exit.value
  }
  yield* Effect.gen(() => check(done))
})
