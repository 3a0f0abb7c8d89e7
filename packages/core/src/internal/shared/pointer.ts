export { targetOf } from "../data/pointer.ts"
