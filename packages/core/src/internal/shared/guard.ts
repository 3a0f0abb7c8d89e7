export { Guard, type Guarded, guardKey } from "../repeats/guard.ts"
