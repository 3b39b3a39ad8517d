// Keeps a panel current whose data may take long to compute, without delaying the rest of the page.

import { describeError } from "./control_port.js";
import { byId, errorText } from "./elements.js";

const COST_FACTOR = 10;
const TOLERATED_LAG_MS = 1000;

export class CostlyPanel {
  #sections;
  #load;
  #show;
  #error = errorText("");
  #shownKey = null;
  #isLoading = false;
  #notBefore = 0;
  #lastDuration = 0;
  #outdatedSince = null;

  // `ids` name an element in each section that has the data. `show` gets the result of `load`.
  constructor(ids, load, show) {
    this.#sections = ids.map((id) => byId(id).closest("section"));
    this.#sections[0].append(this.#error);
    this.#load = load;
    this.#show = show;
  }

  // `key` changes whenever the data does. Sections that stay behind it are dimmed.
  update(key) {
    const now = performance.now();
    if (key !== this.#shownKey) {
      this.#outdatedSince ??= now;
      if (!this.#isLoading && now >= this.#notBefore) this.#refresh(key, now);
    }
    this.#setBusy(this.#outdatedSince !== null && now - this.#outdatedSince > TOLERATED_LAG_MS);
  }

  async #refresh(key, start) {
    this.#isLoading = true;
    try {
      this.#show(await this.#load());
      this.#shownKey = key;
      this.#outdatedSince = null;
      this.#error.textContent = "";
      this.#setBusy(false);
      // On a large, busy cluster, a panel takes about a tenth of the mock's time. One slow load may have another cause.
      const duration = performance.now() - start;
      this.#notBefore = start + COST_FACTOR * Math.min(duration, this.#lastDuration);
      this.#lastDuration = duration;
    } catch (error) {
      this.#error.textContent = describeError(error);
    }
    this.#isLoading = false;
  }

  #setBusy(isBusy) {
    for (const section of this.#sections) section.ariaBusy = isBusy;
  }
}
