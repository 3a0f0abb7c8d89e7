/** Lets the demo draw a finished run as the command draws a running one. */
export { Live } from "../terminal/runTree.ts"
export { paintFor } from "../terminal/text.ts"
