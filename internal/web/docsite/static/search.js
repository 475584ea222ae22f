// Searches the manual in the browser, so that a static site has search too.
{
  const maxResults = 30;
  const excerptLength = 170;

  const siteTop = document.documentElement.dataset.top;
  const box = /** @type {HTMLElement} */ (document.querySelector("[role=search]"));
  const input = /** @type {HTMLInputElement} */ (box.querySelector("input"));
  const panel = /** @type {HTMLElement} */ (box.querySelector(".results"));
  const summary = /** @type {HTMLElement} */ (panel.querySelector("[role=status]"));
  const list = /** @type {HTMLElement} */ (panel.querySelector("ol"));

  /** @type {Promise<PassageIndex> | undefined} */
  let index;

  /** @param {string} name */
  const loadScript = (name) =>
    new Promise((resolve, reject) => {
      const script = Object.assign(document.createElement("script"), { src: `${siteTop}static/${name}` });
      script.addEventListener("load", resolve);
      script.addEventListener("error", () => reject(new Error("the index did not load")));
      document.head.append(script);
    });

  const buildIndex = async () => {
    /** @type {Promise<Data>} */
    const data = new Promise((resolve) => {
      document.addEventListener("passages", (event) => resolve(/** @type {CustomEvent<Data>} */ (event).detail));
    });
    await Promise.all([loadScript("minisearch.js"), loadScript("search_index.js")]);
    return new PassageIndex(await data);
  };

  /** Builds the index at its first use. After a failure, the next call tries again. */
  const loadIndex = () => {
    index ??= buildIndex().catch((error) => {
      index = undefined;
      throw error;
    });
    return index;
  };

  /** Splits a text so that the pieces with odd indexes are its names, such as korvet.redis.uri. */
  const names = /([a-z0-9]+(?:[._-][a-z0-9]+)*)/i;

  /**
   * Returns the part of a text around its first match.
   * @param {string} text
   * @param {(name: string) => boolean} matches
   */
  const excerpt = (text, matches) => {
    const pieces = text.split(names);
    const match = pieces.slice(0, Math.max(0, pieces.findIndex(matches))).join("").length;
    const start = match < excerptLength / 2 ? 0 : text.lastIndexOf(" ", match - 40) + 1;
    const end = text.indexOf(" ", start + excerptLength);
    return (start > 0 ? "… " : "") + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
  };

  /**
   * Returns an element with a text in which the matches are marked. The text is never read as HTML.
   * @param {string} tag
   * @param {string} text
   * @param {(name: string) => boolean} matches
   */
  const marked = (tag, text, matches) => {
    const element = document.createElement(tag);
    for (const piece of text.split(names)) {
      element.append(matches(piece) ? Object.assign(document.createElement("mark"), { textContent: piece }) : piece);
    }
    return element;
  };

  /**
   * @param {Hit} hit
   * @param {PassageIndex} passages
   */
  const resultItem = ({ passage, terms }, passages) => {
    /** @param {string} name */
    const matches = (name) => passages.termsOf(name).some((term) => terms.includes(term));
    const link = Object.assign(document.createElement("a"), { href: siteTop + passage.url });
    link.append(
      marked("strong", passage.fields.heading, matches),
      Object.assign(document.createElement("small"), { textContent: `${passage.title} · ${passage.name}` }),
      marked("span", excerpt(passage.fields.text, matches), matches),
    );

    const item = document.createElement("li");
    item.append(link);
    return item;
  };

  /** @param {PassageIndex} passages */
  const showResults = (passages) => {
    const query = input.value.trim();
    const found = passages.search(query);
    list.replaceChildren(...found.slice(0, maxResults).map((hit) => resultItem(hit, passages)));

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
