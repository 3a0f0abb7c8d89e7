import type * as Context from "effect/Context"
import type { CallSpec } from "../../../plan/node.ts"
import { toolRoleOf } from "../../../tool/roles.ts"
import {
  ruleAppliesTo,
  isRuntimeOwned,
  type Principal,
  type Rule,
  ruleOfApproval,
  collectRules
} from "../../../tool/rules.ts"

/** Rules judge the tools of the application, and not steps or Toolscope's own tools. */
export const isApplicationCall = ({ node, tool }: CallSpec): boolean =>
  node.options.isStep !== true && toolRoleOf(tool) === undefined && !isRuntimeOwned(tool)

/** The rules of `authorize` that apply to one run, and the user for whom it runs. `questions/authorize.ts` asks them. */
export class Authorization {
  readonly rules: ReadonlyArray<Rule>
  readonly principal: Principal | undefined
  /** `false` if no call of the run can need a verdict. */
  readonly mayNeedAuthorization: boolean
  private readonly services: Context.Context<never>

  constructor(
    rules: ReadonlyArray<Rule>,
    principal: Principal | undefined,
    services: Context.Context<never>,
    calls: ReadonlyArray<CallSpec>
  ) {
    this.rules = rules
    this.principal = principal
    this.services = services
    this.mayNeedAuthorization =
      this.judgesApprovedCalls || calls.some(({ tool }) => ruleOfApproval(tool.approval) !== undefined)
  }

  /** Whether a call needs another verdict after its approval. The rule of its own tool is asked only before. */
  get judgesApprovedCalls(): boolean {
    return this.rules.length > 0 || this.principal !== undefined
  }

  /**
   * The services of the run, renewed with the latest context of its chat's owner. A model call or built-in tool keeps
   * those of its message.
   */
  servicesFor(spec: CallSpec): Context.Context<never> {
    const { principal, services } = this
    return principal === undefined || toolRoleOf(spec.tool) !== undefined ? services : principal.renewed(services)
  }

  rulesFor(spec: CallSpec, wasAsked: boolean): ReadonlyArray<Rule> {
    const services = this.servicesFor(spec)
    const isRenewed = services !== this.services
    const rules = isRenewed ? collectRules(services, this.rules) : this.rules
    return rules.filter((rule) => ruleAppliesTo(rule, spec.tool.name, wasAsked || isRenewed))
  }

  /** Whether a rule has a say in a call that nobody has approved. */
  hasRuleFor(spec: CallSpec): boolean {
    return (
      isApplicationCall(spec) &&
      (ruleOfApproval(spec.tool.approval) !== undefined || this.rulesFor(spec, /* wasAsked */ false).length > 0)
    )
  }
}
