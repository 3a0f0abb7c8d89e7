/**
 * Restores the integers that a parser has rounded, as bigints.
 */

type Container = Record<string, unknown>

/** Converting an integer takes more than linear time, so one of millions of digits would block the process. */
const maxDigits = 10_000

export const numberOf = (literal: string): number | bigint => {
  const number = Number(literal)
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return number
  const [, sign, digits] = /^(-?)(\d+)(?:\.0+)?$/.exec(literal) ?? []
  if (digits === undefined) return number
  if (digits.length > maxDigits) {
    throw new SyntaxError(`an integer may have ${maxDigits} digits, got ${digits.length}: write it as a string`)
  }
  return BigInt(`${sign}${digits}`)
}

/** The two values differ only at the long integers: `rounded` has a number there, and `quoted` has its digits. */
export const withBigints = <A>(rounded: A, quoted: unknown): A => {
  const root = { value: rounded }
  const pairs: Array<readonly [Container, Container]> = [[root, { value: quoted }]]
  for (let pair = pairs.pop(); pair !== undefined; pair = pairs.pop()) {
    const [target, source] = pair
    for (const key of Object.keys(target)) {
      const value = target[key]
      const quotedValue = source[key]
      if (typeof value === "number" && typeof quotedValue === "string") target[key] = numberOf(quotedValue)
      else if (typeof value === "object" && value !== null) pairs.push([value as Container, quotedValue as Container])
    }
  }
  return root.value
}
