// The libraries of the manual's search. `make editor` bundles them as docsite/static/minisearch.js.
export { default as MiniSearch } from "minisearch";
export { stem } from "porter2";
