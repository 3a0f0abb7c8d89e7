/**
 * Finds the options that a function does not have. `node` runs TypeScript without checking it.
 *
 * - **A lost safeguard is refused.** That is an approval, a rule or a budget, misspelt or in the wrong place.
 * - **Unless the application enforces it.** That shows only when a plan runs: see `engine/questions/ownFields.ts`.
 * - **Anything else gets a warning**, because programs that pass it work.
 */
import { warnOnce } from "../mistakes.ts"

interface Safeguard {
  readonly name: string
  /** Its names in other libraries, in lower case and without separators. */
  readonly aliases: RegExp
  readonly places: string
}

const ofApproval = "a tool, of Fanout.run, or of an agent's fanout"

const safeguards: ReadonlyArray<Safeguard> = [
  {
    name: "approval",
    aliases:
      /^((needs?|requires?|ask|askfor|must|tool|human|user)*(ap+roval|approve|confirm|confirmation)s?(required|needed|mode|policy)?|humanintheloop|interrupton)$/,
    places: ofApproval
  },
  { name: "approver", aliases: /^(reviewer|approvalby)s?$/, places: "a tool" },
  { name: "approvalExpires", aliases: /^approval(expir.*|timeout|ttl)$/, places: ofApproval },
  { name: "approveFirst", aliases: /^approvals?first$/, places: "Fanout.run, or of an agent's fanout" },
  {
    name: "authorize",
    aliases:
      /^((on|is)?authori[sz](e|ed|er|ation)(tool|call)?|canusetool|(permission|rule|guard|(input|tool)?guardrail)s?)$/,
    places: "an agent or of Fanout.run"
  },
  {
    name: "budget",
    aliases:
      /^((max|token|cost)?budget(usd|limit)?|max(cost|spend|usd|calls|toolcalls)(usd)?|(cost|spend|usage)limits?)$/,
    places: "Fanout.run, of Session.make, or of an agent's session"
  },
  { name: "cost", aliases: /^costs?$/, places: "a tool, and its limit belongs in budget.costs" }
]

/** Whether one letter is added, missing or wrong, or two neighbours are swapped. */
const isTypo = (given: string, name: string): boolean => {
  // "host" is no typo for "cost"
  if (name.length < 6) return false
  let same = 0
  while (same < name.length && given[same] === name[same]) same++
  const [a, b] = [given.slice(same), name.slice(same)]
  const isSwap = a[0] === b[1] && a[1] === b[0] && a.slice(2) === b.slice(2)
  return isSwap || a.slice(1) === b || a === b.slice(1) || a.slice(1) === b.slice(1)
}

const keepLetters = (key: string): string => key.toLowerCase().replace(/[^a-z]/g, "")

const findSafeguard = (key: string): Safeguard | undefined => {
  const letters = keepLetters(key)
  if (letters === "approved") return undefined
  return safeguards.find(({ aliases, name }) => aliases.test(letters) || isTypo(letters, name.toLowerCase()))
}

const isOff = (value: unknown): boolean =>
  !value || (typeof value === "string" && /^(never.*|none|no|off|false)$/i.test(value))

const isProse = (value: unknown): boolean => typeof value === "string" && /\s/.test(value)

/** `needsApproval: false` guards nothing. Neither does data that a spread has brought along, such as the cost of an order. */
const wouldGuard = ({ name }: Safeguard, value: unknown, options: object): boolean => {
  const values = [value].flat()
  switch (name) {
    case "authorize":
      return values.some((one) => typeof one === "function" || one === "deny" || one === "ask")
    case "approval":
      return values.some((one) => !isOff(one) && !isProse(one))
    case "approver":
      return value === "reviewer" || value === true || (!isOff(value) && !isOff(Reflect.get(options, "approval")))
    case "budget":
      return value === 0 || (!isOff(value) && !isProse(value) && value !== Infinity)
    case "cost":
      return typeof value === "object" || typeof value === "function"
    default:
      return !isOff(value)
  }
}

export interface LostSafeguard {
  readonly key: string
  readonly message: string
  /** Whether it may be the application's own field, which its rule reads. A typo is none. */
  readonly mayBeOwn: boolean
}

/** Returns the lost safeguards, and warns of the other unknown options. `prefix` names a group, as in `model.`. */
export const listLostSafeguards = (
  where: string,
  options: object | undefined,
  known: ReadonlyArray<string>,
  prefix = ""
): ReadonlyArray<LostSafeguard> => {
  const lost: Array<LostSafeguard> = []
  if (typeof options !== "object") return lost
  for (const key in options) {
    if (known.includes(key) || !Object.hasOwn(options, key)) continue
    const value: unknown = Reflect.get(options, key)
    if (value === undefined || value === null) continue
    const unknown = `${where} has no option ${prefix}${key}`
    const meant = findSafeguard(key)
    const belongsHere = meant !== undefined && known.includes(meant.name)
    // a definition may serve two libraries, with the spelling of each
    const isAlsoGiven = belongsHere && wouldGuard(meant, Reflect.get(options, meant.name) ?? false, options)
    if (meant === undefined || isAlsoGiven || !wouldGuard(meant, value, options)) {
      warnOnce(`${unknown}, so it is ignored`)
      continue
    }
    const advice = belongsHere ? `write ${meant.name}` : `${meant.name} is an option of ${meant.places}`
    const mayBeOwn = ["approval", "authorize", "budget"].includes(meant.name) && !isTypo(keepLetters(key), meant.name)
    lost.push({ key: prefix + key, message: `${unknown}, so it would guard nothing: ${advice}`, mayBeOwn })
  }
  return lost
}

export const findLostSafeguard = (...given: Parameters<typeof listLostSafeguards>): LostSafeguard | undefined =>
  listLostSafeguards(...given)[0]

/** Throws a `TypeError` for a lost safeguard. */
export const checkOptionNames = (...given: Parameters<typeof findLostSafeguard>): void => {
  const lost = findLostSafeguard(...given)
  if (lost !== undefined) throw new TypeError(lost.message)
}
