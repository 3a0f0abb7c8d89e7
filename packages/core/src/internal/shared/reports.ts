export { stillActingIn } from "../data/mayStillAct.ts"
export { reportsLoss, surroundsLossWords } from "../data/evidence.ts"
export { adviceAfter, calmSentence } from "../data/advice.ts"
export { asServed, servedBy } from "../tool/served.ts"
