/**
 * The engine has no `Intl`. Its `localeCompare` puts "Z" before "a", and its dates ignore their options, both without a warning.
 */

interface Collation {
  readonly numeric?: boolean
  readonly sensitivity?: string
}

const order = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

/** The keys by which Unicode's default order compares text: letters, then accents, then case. Exact only for Latin letters and digits. */
const keysOf = (text: string, isNumeric: boolean): readonly [string, string, string] => {
  const parts = (isNumeric ? text.replace(/\d+/g, (digits) => digits.padStart(32, "0")) : text).normalize("NFD")
  const plain = parts.replace(/\p{M}/gu, "")
  // spaces and punctuation come before digits and letters
  const letters = plain.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "\0$&")
  return [letters, parts.toLowerCase(), plain.replace(/\P{Lu}/gu, "a").replace(/\p{Lu}/gu, "b")]
}

function localeCompare(this: unknown, other: unknown, _?: unknown, options?: Collation): number {
  const { numeric = false, sensitivity = "variant" } = options ?? {}
  const [a, b] = [keysOf(String(this), numeric), keysOf(String(other), numeric)]
  const accents = sensitivity === "base" || sensitivity === "case" ? 0 : order(a[1], b[1])
  const cases = sensitivity === "base" || sensitivity === "accent" ? 0 : order(a[2], b[2])
  return order(a[0], b[0]) || accents || cases
}

export const patchLocales = (): void => {
  Object.assign(String.prototype, { localeCompare })
  for (const name of ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"] as const) {
    const original = Reflect.get(Date.prototype, name)
    Date.prototype[name] = function (this: Date, _?: unknown, options?: unknown): string {
      if (options === undefined) return original.call(this)
      throw new TypeError(
        `${name} has no options here, and times are in UTC: use toISOString, or methods such as getDay`
      )
    }
  }
}
