/**
 * A fault is a reason why a plan was refused. Its message ends with advice for a developer. A model can change neither a
 * contract nor a limit, so it needs other advice.
 */
import type { Fault } from "../../../Format.ts"

const useAnotherToolAdvice = "use another tool, or tell the user"

/** The advice for a plan that the model wrote. */
const adviceForModelPlan: Readonly<Record<string, string>> = {
  RetryForbidden: "remove retry",
  OverlapForbidden: 'set its stagger to "infinity", which tries one child after the other',
  UndoForbidden: "move the call out of that node, or tell the user that it cannot be taken back"
}

/** The message of a fault, for a model. `isPlanOfModel`: the model has written the plan, and can change it. */
export const faultText = ({ _tag, message }: Fault, isPlanOfModel: boolean): string => {
  if (_tag === "OverBudget")
    return message.replace(/raise the limit or plan less$/, "make fewer calls, or tell the user")
  if (_tag === "BadContract" || _tag === "BadCost")
    return `this tool cannot be used, because the application has set it up wrongly (${message}): ${useAnotherToolAdvice}`
  if (!Object.hasOwn(adviceForModelPlan, _tag)) return message
  const messageWithoutAdvice = message.slice(0, message.lastIndexOf(": "))
  return `${messageWithoutAdvice}: ${isPlanOfModel ? adviceForModelPlan[_tag]! : `the application planned it this way, so ${useAnotherToolAdvice}`}`
}
