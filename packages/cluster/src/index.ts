/**
 * Sessions on several machines.
 *
 * @category Survive restarts
 * @since 0.1.0
 */
export * as Api from "./Api.ts"
export * as ChatHost from "./ChatHost.ts"
export * as Client from "./Client.ts"
export * as Program from "./Program.ts"
export * as ProgramError from "./ProgramError.ts"
export * as Runner from "./Runner.ts"
export * as Server from "./Server.ts"
