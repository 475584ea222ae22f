// Gives tsc the types of codemirror.js.
export type { Completion, CompletionContext } from "../editor/node_modules/@codemirror/autocomplete";
export * from "../editor/index.js";
