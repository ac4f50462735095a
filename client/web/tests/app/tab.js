// One person's page, used as a person would use it: only what is visible and uncovered can be tapped.
// biome-ignore-all lint/performance/useDomNodeTextContent: hidden text must not count.

import assert from 'node:assert/strict';
import { require } from './browsers.js';
import { PASSWORD, until } from './server.js';

export const SIZES = { phone: { width: 390, height: 844 }, desktop: { width: 1440, height: 900 } };

export class Tab {
  /** Uncaught errors, violations of the content policy, and axe's findings. */
  problems = [];
  #unanswered = new Set();

  static async open(browser, size, options) {
    const tab = new Tab();
    tab.page = await browser.newPage(SIZES[size], options);
    tab.page.on?.('pageerror', (error) => tab.problems.push(error.stack ?? JSON.stringify(error)));
    tab.page.on?.('console', (line) => /Content.Security.Policy/i.test(line.text()) && tab.problems.push(line.text()));
    tab.page.on?.('request', (request) => tab.#unanswered.add(request));
    for (const end of ['requestfinished', 'requestfailed'])
      tab.page.on?.(end, (request) => tab.#unanswered.delete(request));
    return tab;
  }

  async load(url) {
    // A link that differs only in its fragment would load nothing.
    if (url.includes('#')) await this.page.goto('about:blank');
    await this.page.goto(url);
  }

  run(code, ...values) {
    return this.page.evaluate(code, ...values);
  }

  /** Navigates inside the app. The previous view stays while the next one loads, so this waits until it is gone. */
  async go(path) {
    await this.run(async (path) => {
      const { go } = await import('/web/app/state/address.js');
      window.previousView = document.getElementById('view').firstElementChild;
      go(path);
    }, path);
    await this.waitFor(`the view before ${path} to go`, () => !window.previousView?.isConnected);
  }

  /** A test's own `import` of a module is a request. After this, it also works once the node is gone. */
  async keepModule(name) {
    await this.run(async (name) => void (await import(`/web/app/${name}`)), name);
  }

  rpc(...call) {
    return this.run(async (call) => (await import('/web/app/state/app.js')).rpc(...call), call);
  }

  async waitFor(what, code, ...values) {
    // While it loads, a page answers with errors.
    return until(what, () => this.run(code, ...values).catch(() => null)).catch(async (error) => {
      const [path, text] = await this.run(() => [location.pathname, document.body.innerText.replace(/\n+/g, ' | ')]);
      const urls = [...this.#unanswered].map((request) => request.url());
      assert.fail(`${error.message}; ${path} says: ${text}\nunanswered: ${urls}\n${this.problems}`);
    });
  }

  says(selector, text = '') {
    const has = (selector, text) =>
      [...document.querySelectorAll(selector)].some(
        (it) => it.getClientRects().length > 0 && it.innerText.includes(text),
      );
    return this.waitFor(`${selector} to say "${text}"`, has, selector, text);
  }

  /** Waits until the room plays on this page. For a lone listener, the header does not show that. */
  hears() {
    return this.waitFor('the sound', () => document.getElementById('step').textContent.includes(' sync'));
  }

  /** Pages through the view or the queue panel, since a long list has elements only for the rows in sight. */
  scrollTo(selector, text, scroller = '#view') {
    const has = (selector, text, scroller) => {
      if ([...document.querySelectorAll(selector)].some((it) => it.innerText.includes(text))) return true;
      const view = document.querySelector(scroller);
      const before = view.scrollTop;
      view.scrollTop += view.clientHeight / 2;
      if (view.scrollTop === before) view.scrollTop = 0;
      return new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(false))));
    };
    return this.waitFor(`${selector} "${text}" to scroll into view`, has, selector, text, scroller);
  }

  lacks(selector) {
    return this.waitFor(`${selector} to go`, (selector) => !document.querySelector(selector), selector);
  }

  /** Waits until the rows of a list have these titles. */
  lists(selector, titles) {
    const has = (selector, wanted) =>
      [...document.querySelectorAll(`${selector} li b`)].map((it) => it.textContent).join() === wanted;
    return this.waitFor(`${selector} to list ${titles}`, has, selector, titles.join());
  }

  /** The middle of the first element with this text or label, once it stands still. */
  point(selector, text = '') {
    return this.waitFor(
      `${selector} "${text}" to be tappable`,
      async (selector, text) => {
        const element = [...document.querySelectorAll(selector)].find(
          (it) => it.getClientRects().length > 0 && !it.disabled && `${it.ariaLabel} ${it.innerText}`.includes(text),
        );
        const { left, top, width, height } = element.getBoundingClientRect();
        const [x, y] = [Math.round(left + width / 2), Math.round(top + height / 2)];
        await new Promise(requestAnimationFrame);
        if (element.contains(document.elementFromPoint(x, y))) return [x, y];
        element.scrollIntoView({ block: 'center' });
      },
      selector,
      text,
    );
  }

  /** If the page changes between aiming and clicking, that click is swallowed and it aims again. */
  async tap(selector, text = '') {
    await until(`a click on ${selector}`, async () => {
      const point = await this.point(selector, text);
      await this.run(
        (selector, text) => {
          window.aim?.abort();
          window.aim = new AbortController();
          addEventListener(
            'click',
            (event) => {
              const hit = event.target.closest(selector);
              if (hit && `${hit.ariaLabel} ${hit.innerText}`.includes(text)) return window.aim.abort();
              event.preventDefault();
              event.stopPropagation();
            },
            { capture: true, signal: window.aim.signal },
          );
        },
        selector,
        text,
      );
      await this.page.mouse.click(...point);
      // The click may have loaded another document.
      return this.run(() => window.aim?.signal.aborted ?? true).catch(() => true);
    });
  }

  async fill(selector, text) {
    await this.point(selector);
    await this.run((selector) => {
      document.querySelector(selector).focus();
      document.querySelector(selector).select();
    }, selector);
    await this.page.keyboard.type(text);
  }

  /** Opens the menu that a button has, and chooses an item. */
  async choose(label, item, within = '#view') {
    await this.tap(`${within} button`, label);
    await this.tap('.menu button', item);
  }

  /** Opens one of the library's tabs, such as Podcasts. */
  async browse(label) {
    await this.tap('#tab-library');
    await this.tap('#view .chips a', label);
  }

  async logIn(url, name, password = PASSWORD) {
    await this.load(url);
    await this.fill('#name', name);
    await this.fill('#password', password);
    await this.tap('#come-in');
    await this.says('#open-account');
    // Home shows before the page is back in its room.
    await this.lacks('#view .loading');
  }

  async enter(link, name, how = '#as-remote') {
    await this.load(link);
    await this.fill('#name', name);
    await this.tap(how);
    await this.says('#step');
  }

  /** Opens a room of which this person is a member, which needs no form. */
  async openRoom(room) {
    await this.go(`/j/${room}`);
    await this.says('#view', 'Up next');
  }

  /** Brings out the party's controls before the first guest has come. */
  async expectGuests() {
    await this.tap('#open-invite');
    await this.takeLink();
    await this.says('#tab-people');
  }

  /** Reads the link in the open dialog, and closes it. */
  async takeLink() {
    const link = await this.waitFor('a link', () => document.querySelector('dialog[open] #invite-link').value);
    await this.tap('#close-dialog');
    await this.lacks('dialog');
    return link;
  }

  /** Checks that the view fits, and with AXE set, that it is accessible. */
  async audit(view) {
    await this.lacks('.loading');
    const overflows = () =>
      [...document.querySelectorAll('.scroller, dialog, #player')].some((it) => it.scrollWidth > it.clientWidth + 1);
    if (await this.run(overflows)) this.problems.push(`${view} is too wide`);
    if (!process.env.AXE) return;
    if (await this.run(() => !window.axe)) await this.run(require('axe-core').source);
    const found = await this.run(async () => {
      await Promise.allSettled(document.getAnimations().map((animation) => animation.finished));
      const { violations } = await axe.run({ preload: false, resultTypes: ['violations'] });
      return violations.map(({ id, nodes }) => `${id} at ${nodes[0].target}`);
    });
    this.problems.push(...found.map((finding) => `${view}: ${finding}`));
  }
}
