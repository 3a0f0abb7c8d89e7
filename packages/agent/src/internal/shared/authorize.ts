export { idOfCall } from "../tools/approvalRules.ts"
