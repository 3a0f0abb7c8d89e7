// entries: @toolscope/lint/Audit @toolscope/lint
declare module "released:@toolscope/lint/Audit" {
import type { Result } from "released:@toolscope/lint/internal/result";
export type { Finding, FanOuts, Summary, Result } from "released:@toolscope/lint/internal/result";
export { sarif } from "released:@toolscope/lint/internal/sarif";
export const text: (code: string, file?: string) => Result;
export const folder: (path: string, { onProgress }?: {
    readonly onProgress?: (done: number, all: number) => void;
}) => Promise<Result>;
}
declare module "released:@toolscope/lint" {
import { plugin } from "released:@toolscope/lint/internal/plugin";
export * as Audit from "released:@toolscope/lint/Audit";
export default plugin;
}
declare module "released:@toolscope/lint/internal/result" {
import type { Severity } from "released:@toolscope/lint/internal/rule";
export interface Finding {
    readonly rule: string;
    readonly severity: Severity;
    readonly file: string;
    readonly line: number;
    readonly column: number;
    readonly message: string;
}
export interface FanOuts {
    readonly found: number;
    readonly owned: number;
    readonly bounded: number;
    readonly withPolicy: number;
}
export interface Summary {
    readonly files: number;
    readonly unread: ReadonlyArray<{
        readonly file: string;
        readonly reason: string;
    }>;
    readonly fanOuts: FanOuts;
}
export interface Result {
    readonly findings: ReadonlyArray<Finding>;
    readonly summary: Summary;
}
}
declare module "released:@toolscope/lint/internal/sarif" {
import type { Result } from "released:@toolscope/lint/internal/result";
export const sarif: ({ findings, summary }: Result) => object;
}
declare module "released:@toolscope/lint/internal/plugin" {
interface EslintRule {
    readonly meta: {
        readonly type: "problem";
        readonly hasSuggestions: true;
        readonly schema: [
        ];
        readonly docs: {
            readonly description: string;
            readonly url: string;
        };
    };
    readonly create: (context: any) => {
        readonly [event: string]: () => void;
    };
}
interface Config {
    readonly name: string;
    readonly plugins: {
        readonly toolscope: {
            readonly rules: {
                readonly [name: string]: EslintRule;
            };
        };
    };
    readonly rules: {
        readonly [name: string]: "error" | "warn";
    };
}
export const plugin: {
    meta: {
        name: string;
        version: string;
    };
    rules: {
        [k: string]: EslintRule;
    };
    configs: {
        recommended: Config;
    };
};
export {};
}
declare module "released:@toolscope/lint/internal/rule" {
import type { Node, Source } from "released:@toolscope/lint/internal/source";
export type Severity = "error" | "warning" | "note";
export interface Problem {
    readonly node: Node;
    readonly message: string;
    readonly suggestion?: {
        readonly title: string;
        readonly edits: ReadonlyArray<Edit>;
    };
}
export interface Edit {
    readonly range: readonly [
        start: number,
        end: number
    ];
    readonly text: string;
}
export interface Rule {
    readonly name: string;
    readonly severity: Severity;
    readonly about: string;
    readonly find: (source: Source) => ReadonlyArray<Problem>;
}
export const shipped: (path: string) => string;
export const pageOf: (rule: string) => string;
}
declare module "released:@toolscope/lint/internal/source" {
import type { TSESTree } from "@typescript-eslint/typescript-estree";
export type Node = TSESTree.Node;
export type Call = TSESTree.CallExpression;
export type Func = TSESTree.FunctionDeclaration | TSESTree.FunctionExpression | TSESTree.ArrowFunctionExpression;
interface Import {
    readonly from: string;
    readonly name: string;
}
interface Binding {
    readonly value?: Node;
    readonly import?: Import;
    readonly isParameter?: true;
}
export interface Source {
    readonly nodes: ReadonlyArray<Node>;
    readonly within: (node: Node) => ReadonlyArray<Node>;
    readonly text: string;
    readonly modules: ReadonlySet<string>;
    readonly parentOf: (node: Node) => Node | undefined;
    readonly bindingOf: (name: string, at: Node) => Binding | undefined;
}
export const sourceOf: (program: TSESTree.Program, text: string) => Source;
export const namesIn: (pattern: Node) => ReadonlyArray<string>;
export const isFunction: (node: Node | undefined) => node is Func;
export const unwrap: (node: Node) => Node;
export const pathOf: (expression: Node) => ReadonlyArray<string>;
export const lastName: (callee: Node) => string;
export interface Api {
    readonly name: string;
    readonly from: string | undefined;
}
export const apiOf: (source: Source, callee: Node) => Api;
export const valueOf: (source: Source, expression: Node) => Node;
export const around: (source: Source, node: Node, matches: (each: Node) => boolean) => Node | undefined;
export const functionOf: (source: Source, node: Node) => Func | undefined;
export const isInside: (node: Node, outer: Node) => boolean;
export const callsIn: (source: Source, node: Node) => ReadonlyArray<Call>;
export const textOf: (source: Source, node: Node) => string;
export const wordsIn: (source: Source, node: Node) => ReadonlyArray<string>;
export const isEffectFn: (source: Source, node: Call) => boolean;
export const propertyOf: (object: Node | undefined, name: string) => Node | undefined;
export const stringOf: (node: Node | undefined) => string | undefined;
export {};
}
