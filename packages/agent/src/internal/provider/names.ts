/**
 * Tool names and call ids in the form that OpenAI, Anthropic and Gemini all accept. A valid one never changes.
 */
import * as Hash from "effect/Hash"

const validNamePattern = /^[A-Za-z_][\w-]{0,63}$/
const validIdPattern = /^[\w-]{1,40}$/

const replaceInvalidChars = (text: string): string => text.replaceAll(/[^\w-]/g, "_")

/**
 * Adds a hash as a suffix if the name is empty, too long or taken. The hash is made from the original name, so that
 * successive requests keep the same prefix, and the provider's cache stays valid.
 */
const makeUnique = (
  preferred: string,
  original: string,
  maxLength: number,
  isTaken: (candidate: string) => boolean
): string => {
  let candidate = preferred
  for (let n = 0; candidate === "" || candidate.length > maxLength || isTaken(candidate); n++)
    candidate = `${preferred.slice(0, maxLength - 8)}_${(Hash.string(`${n}${original}`) >>> 0).toString(36)}`
  return candidate
}

export interface ToolNames {
  /** The name that the provider sees. Also takes names that no tool has. */
  readonly toProvider: (name: string) => string
  /** The original name of each renamed tool, by the alias that the provider sees. */
  readonly originals: ReadonlyMap<string, string>
}

export const makeToolNames = (toolNames: ReadonlyArray<string>): ToolNames => {
  const taken = new Set(toolNames.filter((name) => validNamePattern.test(name)))
  const aliasOf = (name: string) =>
    makeUnique(replaceInvalidChars(name).replace(/^(?=[\d-])/, "_"), name, 64, (candidate) => taken.has(candidate))
  const aliases = new Map<string, string>()
  for (const name of toolNames.filter((name) => !taken.has(name)).sort()) {
    const alias = aliasOf(name)
    aliases.set(name, alias)
    taken.add(alias)
  }
  return {
    toProvider: (name) => (validNamePattern.test(name) ? name : (aliases.get(name) ?? aliasOf(name))),
    originals: new Map(Array.from(aliases, ([name, alias]) => [alias, name]))
  }
}

/** Returns a function that gives each call of one request an id of its own. */
export const makeUniqueIdMapper = (): ((id: string) => string) => {
  const taken = new Set<string>()
  return (id) => {
    const uniqueId =
      validIdPattern.test(id) && !taken.has(id)
        ? id
        : makeUnique(replaceInvalidChars(id), id, 40, (candidate) => taken.has(candidate))
    taken.add(uniqueId)
    return uniqueId
  }
}

/** The tool that takes a plan. */
export const fanoutName = "fanout"

/** The tools with which a model waits for its async calls, or stops one. */
export const waitName = "toolscope_wait"
export const stopName = "toolscope_stop"
