/**
 * Lets the command read answers and describe questions as the terminal does.
 */
export { hint, read } from "../terminal/answer.ts"
export { parameterLines } from "../terminal/text.ts"
