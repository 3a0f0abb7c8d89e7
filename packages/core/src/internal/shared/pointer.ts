export { targetOf } from "../data/json/pointer.ts"
