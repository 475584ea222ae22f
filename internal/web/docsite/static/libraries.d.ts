// Gives tsc the types of minisearch.js.
declare const searchLibraries: typeof import("../../console/editor/search.js");
