/**
 * Finds the options that a function does not have. `node` runs TypeScript without checking it.
 *
 * - **A lost safeguard is refused.** That is an approval, a rule or a budget, misspelt or in the wrong place.
 * - **Unless the application enforces that safeguard itself.** We learn that only when a plan runs: see
 *   `engine/questions/ownFields.ts`.
 * - **Anything else gets a warning**, because programs that pass it work.
 */
import { warnOnce } from "../mistakes.ts"

interface Safeguard {
  readonly name: string
  /** Its names in other libraries, in lower case and without separators. */
  readonly aliases: RegExp
  /** Where the option belongs. Completes the sentence "… is an option of". */
  readonly validOn: string
}

const approvalValidOn = "a tool, of Fanout.run, or of an agent's fanout"

const safeguards: ReadonlyArray<Safeguard> = [
  {
    name: "approval",
    aliases:
      /^((needs?|requires?|ask|askfor|must|tool|human|user)*(ap+roval|approve|confirm|confirmation)s?(required|needed|mode|policy)?|humanintheloop|interrupton)$/,
    validOn: approvalValidOn
  },
  { name: "approver", aliases: /^(reviewer|approvalby)s?$/, validOn: "a tool" },
  { name: "approvalExpires", aliases: /^approval(expir.*|timeout|ttl)$/, validOn: approvalValidOn },
  { name: "approveFirst", aliases: /^approvals?first$/, validOn: "Fanout.run, or of an agent's fanout" },
  {
    name: "authorize",
    aliases:
      /^((on|is)?authori[sz](e|ed|er|ation)(tool|call)?|canusetool|(permission|rule|guard|(input|tool)?guardrail)s?)$/,
    validOn: "an agent or of Fanout.run"
  },
  {
    name: "budget",
    aliases:
      /^((max|token|cost)?budget(usd|limit)?|max(cost|spend|usd|calls|toolcalls)(usd)?|(cost|spend|usage)limits?)$/,
    validOn: "Fanout.run, of Session.make, or of an agent's session"
  },
  { name: "cost", aliases: /^costs?$/, validOn: "a tool, and its limit belongs in budget.costs" }
]

/** Whether one letter is added, missing or wrong, or two neighbours are swapped. */
const isTypo = (given: string, name: string): boolean => {
  // "host" is no typo for "cost"
  if (name.length < 6) return false
  let commonLength = 0
  while (commonLength < name.length && given[commonLength] === name[commonLength]) commonLength++
  const givenRest = given.slice(commonLength)
  const nameRest = name.slice(commonLength)
  const isSwap =
    givenRest[0] === nameRest[1] && givenRest[1] === nameRest[0] && givenRest.slice(2) === nameRest.slice(2)
  return (
    isSwap ||
    givenRest.slice(1) === nameRest ||
    givenRest === nameRest.slice(1) ||
    givenRest.slice(1) === nameRest.slice(1)
  )
}

/** Whether two names of tools differ only in case, in separators or by one typo. Other digits make another name. */
export const areNamesAlike = (a: string, b: string): boolean => {
  const digitsOf = (name: string): string => name.replace(/\D/g, "")
  const [lettersOfA, lettersOfB] = [toLowerCaseLetters(a), toLowerCaseLetters(b)]
  if (lettersOfA === "" || digitsOf(a) !== digitsOf(b)) return false
  return lettersOfA === lettersOfB || isTypo(lettersOfA, lettersOfB) || isTypo(lettersOfB, lettersOfA)
}

const toLowerCaseLetters = (key: string): string => key.toLowerCase().replace(/[^a-z]/g, "")

const findSafeguard = (key: string): Safeguard | undefined => {
  const letters = toLowerCaseLetters(key)
  // "approved" is one typo away from "approver", but is a common field of ordinary data
  if (letters === "approved") return undefined
  return safeguards.find(({ aliases, name }) => aliases.test(letters) || isTypo(letters, name.toLowerCase()))
}

const isOff = (value: unknown): boolean =>
  !value || (typeof value === "string" && /^(never.*|none|no|off|false)$/i.test(value))

const isProse = (value: unknown): boolean => typeof value === "string" && /\s/.test(value)

/**
 * Whether this value would protect anything under the right name. `needsApproval: false` would not. Neither would data
 * that a spread has brought along, such as the cost of an order.
 */
const wouldProtect = ({ name }: Safeguard, value: unknown, options: object): boolean => {
  const values = [value].flat()
  switch (name) {
    case "authorize":
      return values.some((item) => typeof item === "function" || item === "deny" || item === "ask")
    case "approval":
      return values.some((item) => !isOff(item) && !isProse(item))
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
  /** Whether it may be a field of the application's own, which its rule reads. A typo never is. */
  readonly mayBeApplicationField: boolean
}

/** Returns the lost safeguards, and warns of the other unknown options. `where` names the function for messages. `prefix` names a group, as in `model.`. */
export const listLostSafeguards = (
  where: string,
  options: object | undefined,
  knownOptions: ReadonlyArray<string>,
  prefix = ""
): ReadonlyArray<LostSafeguard> => {
  const lost: Array<LostSafeguard> = []
  if (typeof options !== "object") return lost
  for (const key in options) {
    if (knownOptions.includes(key) || !Object.hasOwn(options, key)) continue
    const value: unknown = Reflect.get(options, key)
    if (value === undefined || value === null) continue
    const noSuchOption = `${where} has no option ${prefix}${key}`
    const intended = findSafeguard(key)
    const belongsHere = intended !== undefined && knownOptions.includes(intended.name)
    // a definition may serve two libraries, with the spelling of each
    const isAlsoGiven = belongsHere && wouldProtect(intended, Reflect.get(options, intended.name) ?? false, options)
    if (intended === undefined || isAlsoGiven || !wouldProtect(intended, value, options)) {
      warnOnce(`${noSuchOption}, so it is ignored`)
      continue
    }
    const advice = belongsHere ? `write ${intended.name}` : `${intended.name} is an option of ${intended.validOn}`
    const mayBeApplicationField =
      ["approval", "authorize", "budget"].includes(intended.name) && !isTypo(toLowerCaseLetters(key), intended.name)
    lost.push({
      key: prefix + key,
      message: `${noSuchOption}, so it would guard nothing: ${advice}`,
      mayBeApplicationField
    })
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
