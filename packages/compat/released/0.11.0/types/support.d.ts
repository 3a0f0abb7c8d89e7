// entries: @toolscope/support/processes @toolscope/support/text @toolscope/support/version
declare module "released:@toolscope/support/processes" {
export interface Process {
    readonly pid: number;
    readonly started: number;
}
export interface Target {
    readonly pid: number | undefined;
    readonly hasExited?: () => boolean;
    readonly mark: string;
    readonly mayBeOlder?: boolean;
}
export const killNow: (targets: ReadonlyArray<Target>) => ReadonlyArray<ReadonlyArray<Process>>;
export const kill: (target: Target) => Promise<ReadonlyArray<Process>>;
export const whenGone: (processes: ReadonlyArray<Process>, millis?: number) => Promise<void>;
export const inGroup: (id: number) => ReadonlyArray<Process>;
export const signal: (pid: number, name: NodeJS.Signals | 0) => boolean;
}
declare module "released:@toolscope/support/text" {
export const escape: (text: string) => string;
export const strip: (text: string) => string;
}
declare module "released:@toolscope/support/version" {
export const version: string;
}
