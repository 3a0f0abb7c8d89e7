/**
 * The engine ignores the locale and the options of a format without a warning. So we write American English without
 * options exactly as `Intl` does, and refuse everything else.
 */

const listOf = (locales: unknown): ReadonlyArray<string> => [locales ?? []].flat().map(String)

const checkPlain = (name: string, locales: unknown, options: unknown, instead: string): void => {
  const [locale = "en-US"] = listOf(locales)
  if (!/^en(-US)?$/i.test(locale) || Object.keys(options ?? {}).length > 0)
    throw new TypeError(`${name} knows only en-US here, without options: ${instead}`)
}

const grouped = (digits: string): string => digits.replace(/\B(?=(\d{3})+$)/g, ",")

/** `Intl` rounds the shortest decimal form of a number, half away from zero, to three places. */
const numberText = (number: number): string => {
  if (!Number.isFinite(number)) return Number.isNaN(number) ? "NaN" : number < 0 ? "-∞" : "∞"
  const [mantissa = "", exponent = ""] = Math.abs(number).toExponential().split("e")
  const digits = mantissa.replace(".", "")
  const shift = Number(exponent) + 4 - digits.length
  const scaled = BigInt(digits) * 10n ** BigInt(Math.max(0, shift))
  const unit = 10n ** BigInt(Math.max(0, -shift))
  const text = String((scaled + unit / 2n) / unit).padStart(4, "0")
  const sign = number < 0 || Object.is(number, -0) ? "-" : ""
  return `${sign}${grouped(text.slice(0, -3))}${`.${text.slice(-3)}`.replace(/\.?0*$/, "")}`
}

const two = (number: number): string => String(number).padStart(2, "0")
const dayOf = (date: Date): string => `${date.getMonth() + 1}/${date.getDate()}/${date.getFullYear()}`
const timeOf = (date: Date): string =>
  `${date.getHours() % 12 || 12}:${two(date.getMinutes())}:${two(date.getSeconds())} ${date.getHours() < 12 ? "AM" : "PM"}`

const dates = {
  toLocaleDateString: dayOf,
  toLocaleTimeString: timeOf,
  toLocaleString: (date: Date): string => `${dayOf(date)}, ${timeOf(date)}`
}

/** These languages sort and change case by Unicode's default rules. */
const usual = /^(en|de|fr|it|nl|pt)(-(?!CA)[A-Z]{2})?$/i

const checkUsual = (name: string, locales: unknown): void => {
  const [locale = "en"] = listOf(locales)
  if (!usual.test(locale)) throw new TypeError(`${name} does not know the rules of "${locale}" here: omit the locale`)
}

const define = (prototype: object, name: string, value: unknown): void =>
  void Object.defineProperty(prototype, name, { value, configurable: true, writable: true })

export const patchFormats = (): void => {
  for (const [name, write] of Object.entries(dates))
    define(Date.prototype, name, function (this: Date, locales?: unknown, options?: unknown): string {
      checkPlain(name, locales, options, "times are in UTC, so use toISOString, or methods such as getDay")
      return Number.isNaN(this.getTime()) ? "Invalid Date" : write(this)
    })
  for (const { prototype } of [Number, BigInt])
    define(prototype, "toLocaleString", function (this: number | bigint, locales?: unknown, options?: unknown): string {
      checkPlain("toLocaleString", locales, options, "use toFixed")
      const value = this.valueOf()
      return typeof value === "number" ? numberText(value) : String(value).replace(/\d+/, grouped)
    })
  define(Array.prototype, "toLocaleString", function (this: ReadonlyArray<unknown>, ...rest: Array<unknown>): string {
    const write = (item: unknown): unknown => Reflect.apply(Reflect.get(Object(item), "toLocaleString"), item, rest)
    return Array.from(this, (item) => (item === undefined || item === null ? "" : write(item))).join(",")
  })
  for (const [name, at] of Object.entries({ localeCompare: 1, toLocaleLowerCase: 0, toLocaleUpperCase: 0 })) {
    const original = Reflect.get(String.prototype, name) as (...args: ReadonlyArray<unknown>) => unknown
    define(String.prototype, name, function (this: string, ...args: ReadonlyArray<unknown>): unknown {
      checkUsual(name, args[at])
      return original.apply(this, [...args])
    })
  }
}
