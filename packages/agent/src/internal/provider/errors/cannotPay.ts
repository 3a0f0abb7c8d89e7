/**
 * The replies with which providers say that an account cannot pay. Waiting does not help, so each is a `QuotaExhaustedError`.
 *
 * A refusal may quote a user's message. So a phrase counts only together with the statuses with which its provider sends it,
 * or as a whole sentence.
 * `cannotPay.test.ts` has a sample of each pattern.
 */

/** A provider's reply. */
export interface ProviderErrorReply {
  readonly status: number | undefined
  /** The codes and types in its error object. */
  readonly codes: ReadonlyArray<string>
  readonly message: string
}

/** A reply must match every field of a pattern. */
interface BillingErrorPattern {
  readonly statuses?: ReadonlyArray<number>
  readonly code?: RegExp
  readonly message?: RegExp
}

const billingErrorPatterns: ReadonlyArray<BillingErrorPattern> = [
  // Anthropic's `billing_error`, Gemini's prepaid credits, OpenRouter's credits and key limit, DeepSeek's balance.
  // https://www.developersdigest.tech/errors/api/anthropic-api, https://openrouter.ai/docs/features/limits
  { statuses: [402] },
  { code: /^billing_error$/ },

  // OpenAI. https://help.openai.com/en/articles/6614457-how-do-i-resolve-my-quotas
  { code: /^(insufficient_quota|credit_balance_exhausted|organization_usage_limit_exceeded)$/ },
  { code: /^(organization|project|api_key)_spend_limit_exceeded$/ },
  // An account that OpenAI has deactivated. https://github.com/BerriAI/litellm/issues/2743
  { code: /^billing_not_active$/ },

  // Anthropic: no credit (400), a spend limit that the owner has set (400), and that of the tier (429). A gateway may put words in front.
  // https://www.developersdigest.tech/errors/api/anthropic-api/400-spend-limit-reached, …/429-enforced-spend-limit-reached
  { message: /^your credit balance is too low|credit balance is too low to access the \w+ api/i },
  { message: /^you have reached your specified (workspace )?api usage limits/i },
  { message: /you have reached your specified (workspace )?api usage limits\. you will regain access/i },
  { code: /^enforced_spend_limit_reached$/ },

  // Gemini, as its users quote it. Its other replies with `RESOURCE_EXHAUSTED` are rate limits.
  { statuses: [429], message: /exceeded its monthly spending cap|prepayment credits are depleted/i },

  // OpenRouter: the budget of a key, a guardrail or a workspace. https://www.developersdigest.tech/errors/api/openrouter/403-budget-limit-exceeded
  { code: /^openrouter_(key_limit|guardrail_budget|workspace_budget)$/ },
  { statuses: [403], message: /^(key|budget) limit exceeded/i },

  // xAI. https://github.com/continuedev/continue/issues/10373, and a new team's reply as its users quote it
  { statuses: [403, 429], message: /used all available credits or reached its|team doesn't have any credits/i },

  // LiteLLM's proxy: the budget of a key, user or team (https://docs.litellm.ai/docs/proxy/budget_exceeded_errors.md), and that of a model, seen on 1.108
  { code: /^budget_exceeded$/ },
  { statuses: [429], message: /no deployments available - crossed budget/i },

  // Z.ai. The AI SDK's gateway passes on only the message. https://github.com/zai-org/GLM-5/issues/148, https://github.com/vercel/ai/issues/9290
  { statuses: [429], code: /^1113$/ },
  { statuses: [429], message: /insufficient balance or no resource package/i },

  // DashScope: an overdue payment. https://github.com/tencentmusic/supersonic/issues/1572
  { code: /^Arrearage$/ },

  // Moonshot, as `@effect/ai-openai-compat` reads it, and the codes of other gateways
  { code: /^(exceeded_current_quota_error|insufficient_(credits|balance))$/i }
]

const matchesPattern = (reply: ProviderErrorReply, { code, statuses, message }: BillingErrorPattern): boolean =>
  (statuses?.some((status) => status === reply.status) ?? true) &&
  (code === undefined || reply.codes.some((replyCode) => code.test(replyCode))) &&
  (message?.test(reply.message) ?? true)

export const isBillingError = (reply: ProviderErrorReply): boolean =>
  billingErrorPatterns.some((pattern) => matchesPattern(reply, pattern))

/** OpenRouter holds credit for each running request, and answers 402 until they have ended. https://openrouter.ai/docs/features/limits */
export const isCreditHeld = ({ codes }: ProviderErrorReply): boolean =>
  codes.includes("openrouter_in_flight_budget") || codes.includes("in_flight_budget_exhausted")
