// Ranks the manual's passages with MiniSearch. internal/manual finds terms and scores in the same way, for korvet docs.

/**
 * The fields of these types are those of search.go, and of manual.Ranking.
 * @typedef {{url: string, title: string, name: string, fields: Record<string, string>, weight: number}} Passage
 * @typedef {object} Ranking
 * @property {Record<string, number>} boosts
 * @property {string[]} stopWords
 * @property {Record<string, string>} related
 * @property {number} exactHeading
 * @property {{k: number, b: number, d: number}} bm25
 * @typedef {{ranking: Ranking, passages: Passage[]}} Data
 * @typedef {{passage: Passage, terms: string[]}} Hit terms are those of the passage that match
 */

// biome-ignore lint/correctness/noUnusedVariables: search.js uses it, and neither can be a module.
class PassageIndex {
  #data;
  #index;
  /** @type {Map<string, string>} */
  #stems = new Map();
  /** @type {Set<string>} */
  #known = new Set();

  /** @param {Data} data */
  constructor(data) {
    this.#data = data;
    this.#index = new searchLibraries.MiniSearch({
      fields: Object.keys(data.ranking.boosts),
      tokenize: (text) => this.termsOf(text),
      processTerm: (term) => {
        this.#known.add(term);
        return term;
      },
    });
    this.#index.addAll(data.passages.map(({ fields }, id) => ({ id, ...fields })));
  }

  /**
   * A name is a word, or several that are joined as in korvet.redis.uri.
   * @type {(text: string) => string[]}
   */
  #namesIn = (text) => text.toLowerCase().match(/[a-z0-9]+(?:[._-][a-z0-9]+)*/g) ?? [];

  /**
   * Returns the stem of each word of a text, and each name of several words as a whole too.
   * @param {string} text
   */
  termsOf(text) {
    const terms = [];
    for (const name of this.#namesIn(text)) {
      const words = name.split(/[._-]/);
      if (words.length > 1) terms.push(name);
      for (const word of words) terms.push(this.#stemOf(word));
    }
    return terms;
  }

  /** @param {string} word */
  #stemOf(word) {
    const stem = this.#stems.get(word) ?? searchLibraries.stem(word);
    this.#stems.set(word, stem);
    return stem;
  }

  /**
   * Returns the different terms of a query and of its related words. Stop words count only if it has no others.
   * @param {string[]} names
   */
  #queryTerms(names) {
    const { stopWords, related } = this.#data.ranking;
    const telling = names.filter((name) => !stopWords.includes(name));
    const words = (telling.length > 0 ? telling : names).flatMap((name) => (Object.hasOwn(related, name) ? [name, related[name]] : name));
    return [...new Set(this.termsOf(words.join(" ")))];
  }

  /**
   * Reports whether a heading is the whole query, or a name of several words in it.
   * @param {string} heading
   * @param {string[]} query
   */
  #isAskedFor(heading, query) {
    const text = this.#namesIn(heading).join(" ");
    return text === query.join(" ") || (/[._-]/.test(text) && query.includes(text));
  }

  /**
   * Returns the passages that have any word of a query, with the best first. A word that the manual lacks may be
   * unfinished or mistyped, and finds those that are like it.
   * @param {string} query
   * @returns {Hit[]}
   */
  search(query) {
    const { ranking, passages } = this.#data;
    const names = this.#namesIn(query);
    /** @param {string} term */
    const isUnknown = (term) => !this.#known.has(term);
    const results = this.#index.search(query, {
      tokenize: () => this.#queryTerms(names),
      processTerm: (term) => term,
      prefix: isUnknown,
      fuzzy: (term) => isUnknown(term) && term.length > 4 && 1,
      boost: ranking.boosts,
      bm25: ranking.bm25,
    });

    const hits = results.map(({ id, score, terms }) => {
      const passage = passages[id];
      const factor = this.#isAskedFor(passage.fields.heading, names) ? ranking.exactHeading : 1;
      return { id, passage, terms, score: score * passage.weight * factor };
    });
    return hits.sort((a, b) => b.score - a.score || a.id - b.id);
  }
}
