export { stillActingIn } from "../data/mayStillAct.ts"
