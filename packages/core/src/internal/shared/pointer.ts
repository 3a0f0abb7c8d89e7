export { resolveLocalRef } from "../data/json/pointer.ts"
