import { Guard } from "@toolscope/promise/internal/shared/repeats"

/** A tool without a contract may well read, so its results stay as the framework would give them. */
export const guardOf = (holds = true): Guard => new Guard({ holds, notices: "stated" })

/** The guard of each turn that has one, by its `TurnState`. That type is public, and a guard is not. */
export const guardsOfTurns: WeakMap<object, Guard> = new WeakMap()
