/**
 * Bearer tokens with names.
 */
import * as Redacted from "effect/Redacted"
import { createHash, timingSafeEqual } from "node:crypto"

/** Secrets by name. Several tokens may have the same name, so that one can replace another. */
export type Tokens = ReadonlyArray<readonly [name: string, secret: Redacted.Redacted]>

const minimum = 16

/** Reads `NAME=SECRET`, separated by spaces or commas. Returns everything that is wrong, without the secrets. */
export const parse = (text: string): { readonly tokens: Tokens; readonly faults: ReadonlyArray<string> } => {
  const faults: Array<string> = []
  const names = new Map<string, string>()
  const tokens = text
    .split(/[\s,]+/)
    .filter((word) => word !== "")
    .flatMap((word, i) => {
      const [, name, secret = ""] = /^([\w-]{1,50})=(.*)$/.exec(word) ?? []
      if (name === undefined) {
        faults.push(`token ${i + 1} must have the form NAME=SECRET, with letters, digits, "_" and "-" in its name`)
        return []
      }
      if (secret.length < minimum)
        faults.push(`the secret of token ${name} must have at least ${minimum} characters, got ${secret.length}`)
      const other = names.get(secret) ?? name
      if (other !== name) faults.push(`tokens ${other} and ${name} have the same secret: give each its own`)
      names.set(secret, name)
      return [[name, Redacted.make(secret)] as const]
    })
  return { tokens, faults }
}

const digest = (secret: Redacted.Redacted): Buffer => createHash("sha256").update(Redacted.value(secret)).digest()

/** Finds the name of a token. The time that this takes tells nothing about the secrets: digests have one length, and we compare all of them. */
export const finder = (tokens: Tokens): ((given: Redacted.Redacted) => string | undefined) => {
  const known = tokens.map(([name, secret]) => [name, digest(secret)] as const)
  return (given) => {
    const wanted = digest(given)
    let found: string | undefined
    for (const [name, one] of known) if (timingSafeEqual(one, wanted)) found = name
    return found
  }
}
