/**
 * Finds the rules of `authorize` that apply to a call. Each rule is a service under a key of its own, so that no layer
 * replaces the rule of another.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { Contract } from "../../Contract.ts"
import type { Authorization, CallToAuthorize } from "../../Format.ts"

/**
 * Decides whether a call may start. A failure, 30 seconds without an answer, or any other value denies the call.
 *
 * @since 0.4.0
 */
export type Rule<R = never, Message = CallToAuthorize["messages"][number]> = (
  call: CallToAuthorize<Message>
) => Authorization | PromiseLike<Authorization> | Effect.Effect<Authorization, unknown, R>

type Services = Context.Context<never>

const ruleKeyPrefix = "@toolscope/core/Authorize/"

/**
 * Whether the services contain any rule, which saves searching them. `lifted`: the rules of enclosing runs do not apply
 * either.
 */
const RulePresence = Context.Reference<"none" | "some" | "lifted">("@toolscope/core/Authorize", {
  defaultValue: () => "none"
})

const serviceKeyOfRule = memoize((_: Rule) => ruleKeyPrefix + crypto.randomUUID())

export const withRule = (services: Services, rule: Rule): Services =>
  Context.add(Context.addUnsafe(services, serviceKeyOfRule(rule), rule), RulePresence, "some")

const noRules: ReadonlyArray<Rule> = []

/**
 * The rules in these services, and the `inherited` ones of enclosing runs. So a handler that replaces its services does
 * not escape those.
 */
export const collectRules = (services: Services, inherited: ReadonlyArray<Rule> = noRules): ReadonlyArray<Rule> => {
  const presence = Context.get(services, RulePresence)
  if (presence !== "some") return presence === "none" ? inherited : noRules
  const rulesInServices = [...services.mapUnsafe].flatMap(([key, rule]) =>
    key.startsWith(ruleKeyPrefix) ? [rule as Rule] : []
  )
  return [...new Set([...inherited, ...rulesInServices])]
}

/** Lifts the rules from the calls that an undo, a probe or a rule makes. */
export const exemptFromRules = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber(({ context }) => {
    if (Context.get(context, RulePresence) !== "some") return effect
    const servicesWithoutRules = Context.makeUnsafe<R>(
      new Map([...context.mapUnsafe].filter(([key]) => !key.startsWith(ruleKeyPrefix)))
    )
    return Effect.setContext(effect, Context.add(servicesWithoutRules, RulePresence, "lifted"))
  })

/** Two copies of the core agree on these keys, and a copy of a tool keeps them. */
const ruleKey: symbol = Symbol.for(`${ruleKeyPrefix}rule`)
const coversKey: symbol = Symbol.for(`${ruleKeyPrefix}covers`)
const runtimeOwnedKey: symbol = Symbol.for(`${ruleKeyPrefix}own`)

/**
 * Wraps a rule that may be asynchronous as the `approval` of a tool. Code that calls it synchronously gets `true`,
 * which asks a person.
 */
export const approvalFromRule = (rule: Rule<never, any>): (() => boolean) =>
  Object.assign(() => true, { [ruleKey]: rule })

export const ruleOfApproval = (approval: unknown): Rule | undefined =>
  typeof approval === "function" ? (Reflect.get(approval, ruleKey) as Rule | undefined) : undefined

/**
 * Whether a rule applies to a call of this tool. `hasWaited`: a person was asked about the call, or the context of its
 * user has been renewed.
 */
type AppliesToCall = (tool: string, hasWaited: boolean) => boolean

/** Restricts a rule to some calls. All other calls skip it, so they can still start early. */
export const restrictRule = <F extends object>(appliesTo: AppliesToCall, rule: F): F =>
  Object.assign(rule, { [coversKey]: appliesTo })

export const ruleAppliesTo = (rule: Rule, ...call: Parameters<AppliesToCall>): boolean =>
  (Reflect.get(rule, coversKey) as AppliesToCall | undefined)?.(...call) ?? true

const storedKey = Symbol.for(`${ruleKeyPrefix}stored`)

/** Marks a rule that returns the stored verdict about a session's outermost call. Until an approval, no other rule judges that call. */
export const asStoredVerdictRule = (rule: Rule): Rule => Object.assign(rule, { [storedKey]: true })

export const isStoredVerdictRule = (rule: Rule): boolean => storedKey in rule

/** Marks a tool of Toolscope that only leads to other calls. The rules decide about those. Also marks a rule that the application has not written. */
export const asRuntimeOwned = <T extends object>(tool: T): T => Object.assign(tool, { [runtimeOwnedKey]: true })

export const isRuntimeOwned = (tool: object): boolean => runtimeOwnedKey in tool

/** The tool that one of our own starts elsewhere, and how that tool would get the parameters. */
export interface Delegate {
  readonly tool: { readonly name: string; readonly contract: Contract; readonly approval?: unknown }
  readonly decode: (params: unknown) => unknown
}

/** As {@link asRuntimeOwned}, and rules see the call of the delegate in place of this tool's. */
export const withDelegate = <T extends object>(tool: T, delegate: Delegate): T =>
  Object.assign(tool, { [runtimeOwnedKey]: delegate })

export const delegateOf = (tool: object): Delegate | undefined => {
  const mark = Reflect.get(tool, runtimeOwnedKey) as Delegate | true | undefined
  return mark === true ? undefined : mark
}

/** The path of a call, and the idempotency key that its plan has given it, if any. */
export const pathAndKeyByCall: WeakMap<object, { readonly path: string; readonly key: string | undefined }> =
  new WeakMap()

/**
 * Copies a call with other fields. Does not read the getter `beside`, which takes time in proportion to the size of the
 * plan.
 */
export const copyCallWith = <Message>(
  call: CallToAuthorize,
  fields: Partial<CallToAuthorize<Message>>
): CallToAuthorize<Message> =>
  Object.defineProperties({} as CallToAuthorize<Message>, {
    ...Object.getOwnPropertyDescriptors(call),
    ...Object.getOwnPropertyDescriptors(fields)
  })

/** The conversation of the innermost agent. */
export const Messages: Context.Reference<Effect.Effect<CallToAuthorize["messages"], unknown>> = Context.Reference(
  "@toolscope/core/Messages",
  { defaultValue: (): Effect.Effect<CallToAuthorize["messages"], unknown> => Effect.succeed([]) }
)

/**
 * Is called when a call begins to wait for an approval. The policy for questions is the application's object, so it
 * cannot carry this listener.
 */
export const OnApproval: Context.Reference<(() => void) | undefined> = Context.Reference<(() => void) | undefined>(
  "@toolscope/core/OnApproval",
  { defaultValue: () => undefined }
)

/** The user who owns the chat in which a call runs. */
export interface Principal {
  readonly userIn: (services: Services) => CallToAuthorize["user"]
  /** Looks for a newer context of that user. */
  readonly refresh: Effect.Effect<void, unknown>
  /** Replaces the services that were made for an older context. Returns the same object if there are none. */
  readonly renewed: (services: Services) => Services
  /** Returns the person who has allowed this tool for the whole chat. */
  readonly allowedBy: (tool: string) => Effect.Effect<{ readonly by?: string } | undefined>
}

export const Principal: Context.Reference<Principal | undefined> = Context.Reference<Principal | undefined>(
  "@toolscope/core/Principal",
  { defaultValue: () => undefined }
)
