// Searches the manual in the browser, so that a static site has search too.
{
  /**
   * A section, or a table's row about a name such as a setting. The fields are those of indexedPassage in search.go.
   * @typedef {{url: string, page: string, name: string, heading: string, text: string, row?: boolean, internal?: boolean}} Passage
   */

  const maxResults = 30;
  const excerptLength = 170;

  const siteTop = document.documentElement.dataset.top;
  const box = /** @type {HTMLElement} */ (document.querySelector("[role=search]"));
  const input = /** @type {HTMLInputElement} */ (box.querySelector("input"));
  const panel = /** @type {HTMLElement} */ (box.querySelector(".results"));
  const summary = /** @type {HTMLElement} */ (panel.querySelector("[role=status]"));
  const list = /** @type {HTMLElement} */ (panel.querySelector("ol"));

  /** @type {Promise<Passage[]> | undefined} */
  let index;

  /** Loads the index at its first use. After a failure, the next call tries again. */
  const loadIndex = () => {
    index ??= new Promise((resolve, reject) => {
      const script = document.createElement("script");
      script.src = `${siteTop}static/search_index.js`;
      script.addEventListener("error", () => {
        index = undefined;
        reject(new Error("the index did not load"));
      });
      document.addEventListener("passages", (event) => resolve(/** @type {CustomEvent<Passage[]>} */ (event).detail));
      document.head.append(script);
    });
    return index;
  };

  /**
   * Returns 1 if a word of the text begins with the term, less if the term is inside a word, and 0 if it is missing.
   * @param {string} text in lower case
   * @param {string} term
   */
  const strength = (text, term) => {
    let found = 0;
    for (let at = text.indexOf(term); at >= 0; at = text.indexOf(term, at + 1)) {
      if (at === 0 || !/[a-z0-9]/.test(text[at - 1])) return 1;
      found = 0.3;
    }
    return found;
  };

  /**
   * Returns how well a passage matches, or 0 unless it has every term.
   * @param {Passage} passage
   * @param {string[]} terms in lower case
   */
  const score = (passage, terms) => {
    const isPage = !passage.url.includes("#");
    const page = `${passage.page} ${passage.name.split("/").at(-1)}`.toLowerCase();
    const heading = isPage ? page : passage.heading.toLowerCase();
    const text = passage.text.toLowerCase();
    const headingWeight = isPage ? 12 : passage.row ? 5 : 8;

    let total = 0;
    let hasOwnMatch = false;
    for (const term of terms) {
      const repeats = Math.min(text.split(term).length - 1, 5);
      const own = headingWeight * strength(heading, term) + strength(text, term) * (1 + repeats / 5);
      const inherited = 2 * strength(page, term);
      if (own + inherited === 0) return 0;

      hasOwnMatch ||= own > 0;
      total += own + inherited;
    }
    if (!hasOwnMatch) return 0; // Otherwise a page's title would find each of its sections.

    const phrase = terms.join(" ");
    if (passage.heading.toLowerCase() === phrase) total += headingWeight;
    if (terms.length > 1 && `${heading} ${text}`.includes(phrase)) total += 4;
    return passage.internal ? total / 4 : total;
  };

  /**
   * Returns the part of a text around the first term that it has.
   * @param {string} text
   * @param {RegExp} pattern matches any term
   */
  const excerpt = (text, pattern) => {
    const match = text.search(pattern);
    const start = match < excerptLength / 2 ? 0 : text.lastIndexOf(" ", match - 40) + 1;
    const end = text.indexOf(" ", start + excerptLength);
    return (start > 0 ? "… " : "") + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
  };

  /**
   * Returns an element with a text in which the terms are marked. The text is never read as HTML.
   * @param {string} tag
   * @param {string} text
   * @param {RegExp} pattern matches any term, in one group
   */
  const marked = (tag, text, pattern) => {
    const element = document.createElement(tag);
    for (const [i, piece] of text.split(pattern).entries()) {
      element.append(i % 2 === 0 ? piece : Object.assign(document.createElement("mark"), { textContent: piece }));
    }
    return element;
  };

  /**
   * @param {Passage} passage
   * @param {RegExp} pattern matches any term, in one group
   */
  const resultItem = (passage, pattern) => {
    const link = Object.assign(document.createElement("a"), { href: siteTop + passage.url });
    link.append(
      marked("strong", passage.heading, pattern),
      Object.assign(document.createElement("small"), { textContent: `${passage.page} · ${passage.name}` }),
      marked("span", excerpt(passage.text, pattern), pattern),
    );

    const item = document.createElement("li");
    item.append(link);
    return item;
  };

  /** @param {Passage[]} passages */
  const showResults = (passages) => {
    const query = input.value.trim();
    const terms = query.toLowerCase().match(/[^\s"'`]+/g) ?? [];
    const found = passages
      .map((passage) => ({ passage, points: score(passage, terms) }))
      .filter(({ points }) => points > 0)
      .sort((a, b) => b.points - a.points);

    const pattern = new RegExp(`(${terms.map((term) => term.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|")})`, "i");
    list.replaceChildren(...found.slice(0, maxResults).map(({ passage }) => resultItem(passage, pattern)));

    const count = found.length > maxResults ? `The best ${maxResults} of ${found.length}` : found.length || "No";
    summary.textContent = `${count} ${found.length === 1 ? "result" : "results"} for “${query}”`;
    panel.scrollTop = 0;
  };

  const search = async () => {
    panel.hidden = input.value.trim() === "";
    try {
      showResults(await loadIndex());
    } catch (error) {
      summary.textContent = `Search is not available: ${error instanceof Error ? error.message : error}.`;
    }
  };

  input.addEventListener("focus", search);
  input.addEventListener("input", search);

  box.addEventListener("keydown", async (event) => {
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      event.preventDefault();
      const stops = [input, ...list.querySelectorAll("a")];
      const at = stops.indexOf(/** @type {HTMLInputElement} */ (event.target));
      stops[at + (event.key === "ArrowDown" ? 1 : -1)]?.focus();
    } else if (event.key === "Escape") {
      input.focus();
      panel.hidden = true;
    } else if (event.key === "Enter" && event.target === input) {
      await search();
      list.querySelector("a")?.click();
    }
  });

  addEventListener("click", ({ target }) => {
    if (target !== input) panel.hidden = true;
  });

  addEventListener("keydown", (event) => {
    if (event.key === "/" && event.target !== input) {
      event.preventDefault();
      input.focus();
    }
  });
}
