// Runs the bundles that cluster/web/src/bundler.rs makes of the other modules. It cannot import any of them.

/**
 * @typedef {Record<string, (loader: Loader) => object>} Definitions For each path, the function that runs the module.
 */

export class Loader {
  /** @type {Map<string, object>} */
  #exports = new Map();
  /** The bundles that have loaded or are loading. @type {Map<string, Promise<void>>} */
  #bundles = new Map();
  #failures = 0;
  #definitions;
  #folder;
  #importUrl;

  /**
   * @param {Definitions} definitions The modules of the main bundle.
   * @param {string} url The URL of the main bundle.
   * @param {(url: string) => Promise<{default: Definitions}>} importUrl
   */
  constructor(definitions, url, importUrl) {
    this.#definitions = definitions;
    this.#folder = new URL('../', url).href;
    this.#importUrl = importUrl;
  }

  /**
   * Replaces an `import` statement.
   * @param {string} name
   */
  require(name) {
    const exported = this.#exports.get(name) ?? this.#definitions[name](this);
    this.#exports.set(name, exported);
    return exported;
  }

  /**
   * Replaces `import(…)`. Unlike a native import, it tries again when it is called after a failure.
   * @param {string} name
   * @param {string[]} bundles
   */
  async load(name, bundles) {
    try {
      await Promise.all(bundles.map((bundle) => this.#fetch(bundle)));
    } catch {
      const { loadFailure } = /** @type {typeof import('./net/version.js')} */ (this.require('net/version.js'));
      throw await loadFailure();
    }
    return this.require(name);
  }

  /**
   * The URL that a module would have without bundles.
   * @param {string} name
   */
  urlOf(name) {
    return this.#folder + name;
  }

  /** @param {string} bundle */
  #fetch(bundle) {
    const loading = this.#bundles.get(bundle) ?? this.#import(bundle);
    this.#bundles.set(bundle, loading);
    return loading;
  }

  /** @param {string} bundle */
  async #import(bundle) {
    // Browsers remember that a module URL has failed. A fragment makes the URL new to them, but not to their HTTP
    // caches.
    const fragment = this.#failures > 0 ? `#${this.#failures}` : '';
    try {
      const loaded = await this.#importUrl(`${this.#folder}bundles/${bundle}${fragment}`);
      Object.assign(this.#definitions, loaded.default);
    } catch (failure) {
      this.#failures += 1;
      this.#bundles.delete(bundle);
      throw failure;
    }
  }
}

/**
 * The main bundle ends with this call.
 * @param {Definitions} definitions
 * @param {string} url
 */
export function start(definitions, url) {
  const loader = new Loader(definitions, url, (bundleUrl) => import(bundleUrl));
  // The scripts at the modules' own URLs get their exports from it.
  Object.assign(globalThis, { jamLoader: loader });
  loader.require('main.js');
}
