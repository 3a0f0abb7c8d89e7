/** Generates a JSON text three times: clean, as a person may save it, and with one slip of the hand. */
import { prng } from "./support.ts"

const keys = ['"a"', '"b"', '"__proto__"', '"//"', '""', '"ü"', '"1"', '"\\u0063"']
const literals = [
  ...["null", "true", "false", "0", "-0", "12.50", "1e3", "-2E-2", "1e999"],
  ...['"https://a.example/*"', '"*/ // ,]"', '"it\'s"', '"\\\\"', '"\\",}"', '"E:\\\\temp"', '"Q:\\nwhy"'],
  ...['"😀\u00a0\u2028\ufeff"', '"\\ud800"', '"\ufffd"']
]
const gaps = [
  "",
  "",
  "",
  " ",
  "\t",
  "\n",
  "\r\n",
  "\r",
  "\u00a0",
  "/**/",
  '/* ", ] \n // */',
  "// it's \" /*\n",
  "//,}\r"
]
const slips = "\"'\\/*,:[]{}#0.-e \n\t“".split("")

export const jsonTexts = (seed: number) => {
  const random = prng(seed)
  const one = <A>(from: ReadonlyArray<A>) => from[random.int(from.length)]!
  /** `undefined` stands for a trailing comma. */
  const tokensOf = (depth: number): Array<string | undefined> => {
    const kind = depth === 0 ? 0 : random.int(depth === 3 ? 2 : 3) + (depth === 3 ? 1 : 0)
    if (kind === 0) return [one(literals)]
    const items = keys
      .filter(() => random.int(3) === 0)
      .map((key) => [...(kind === 1 ? [key, ":"] : []), ...tokensOf(depth - 1)])
    const trailing = items.length > 0 && random.int(2) === 0 ? [undefined] : []
    const inside = [...items.flatMap((item, i) => (i === 0 ? item : [",", ...item])), ...trailing]
    return kind === 1 ? ["{", ...inside, "}"] : ["[", ...inside, "]"]
  }
  const tokens = tokensOf(3)
  const saved = tokens.map((token) => one(gaps) + (token ?? ",")).join("") + one(gaps)
  const at = random.int(saved.length)
  const damaged = saved.slice(0, at) + one(["", one(slips)]) + saved.slice(at + random.int(2))
  return { clean: tokens.join(""), saved, damaged }
}
