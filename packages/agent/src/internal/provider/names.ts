/**
 * Tool names and call ids in the form that OpenAI, Anthropic and Gemini all accept. A valid one never changes.
 */
import * as Hash from "effect/Hash"

const validName = /^[A-Za-z_][\w-]{0,63}$/
const validId = /^[\w-]{1,40}$/

const plain = (text: string): string => text.replaceAll(/[^\w-]/g, "_")

/** The suffix depends on the original alone, so that requests keep their prefix, and providers their cache. */
const free = (wanted: string, original: string, length: number, isTaken: (one: string) => boolean): string => {
  let one = wanted
  for (let n = 0; one === "" || one.length > length || isTaken(one); n++)
    one = `${wanted.slice(0, length - 8)}_${(Hash.string(`${n}${original}`) >>> 0).toString(36)}`
  return one
}

export interface Names {
  /** The name that the provider sees. Also takes names that no tool has. */
  readonly toProvider: (name: string) => string
  /** The names of the tools that the provider knows by another name, by that name. */
  readonly originals: ReadonlyMap<string, string>
}

export const namesOf = (tools: ReadonlyArray<string>): Names => {
  const taken = new Set(tools.filter((name) => validName.test(name)))
  const aliasOf = (name: string) => free(plain(name).replace(/^(?=[\d-])/, "_"), name, 64, (one) => taken.has(one))
  const aliases = new Map<string, string>()
  for (const name of tools.filter((name) => !taken.has(name)).sort()) {
    const alias = aliasOf(name)
    aliases.set(name, alias)
    taken.add(alias)
  }
  return {
    toProvider: (name) => (validName.test(name) ? name : (aliases.get(name) ?? aliasOf(name))),
    originals: new Map(Array.from(aliases, ([name, alias]) => [alias, name]))
  }
}

/** Returns a function that gives each call of one request an id of its own. */
export const uniqueIds = (): ((id: string) => string) => {
  const taken = new Set<string>()
  return (id) => {
    const one = validId.test(id) && !taken.has(id) ? id : free(plain(id), id, 40, (one) => taken.has(one))
    taken.add(one)
    return one
  }
}

/** The tool that takes a plan. */
export const fanoutName = "fanout"

/** The tools with which a model waits for its async calls, or stops one. */
export const waitName = "toolscope_wait"
export const stopName = "toolscope_stop"
