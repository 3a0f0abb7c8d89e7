export { stillActingIn } from "../data/mayStillAct.ts"
export { reportsLoss } from "../data/evidence.ts"
