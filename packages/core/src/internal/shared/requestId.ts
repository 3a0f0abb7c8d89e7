export { requestIdOf, withRequestId } from "../data/requestId.ts"
