export { Guard, type Guarded, guardKey } from "../repeats/guard.ts"
export { type InTurn, turnKey } from "../engine/turn.ts"
export { asStarter } from "../tool/roles.ts"
export { closeInInbox } from "../repeats/wording.ts"
