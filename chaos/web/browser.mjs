// A browser with one page, and what is checked of every page: no errors, accessibility, and messages that fit the schema.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

// Only `require` looks in NODE_PATH.
const require = createRequire(import.meta.url);
const puppeteer = require('puppeteer-core');
const Ajv = require('ajv/dist/2020');

export const SIZES = { phone: { width: 390, height: 844, deviceScaleFactor: 2 }, desktop: { width: 1280, height: 800 } };
const TIMEOUT_MS = 60_000;
const CHROMIUM_FLAGS = ['--accept-lang=en-US', '--disable-gpu', '--disable-component-update', ...(process.getuid() === 0 ? ['--no-sandbox'] : [])];

/** A node may add fields, but none that the schema does not have yet. */
function strictSchema() {
  const text = readFileSync(new URL('../../docs/web-api.schema.json', import.meta.url), 'utf8');
  return JSON.parse(text, (_, value) => (value?.properties && value.required ? { ...value, additionalProperties: false } : value));
}

export class Tab {
  /** What went wrong without anybody asking. */
  problems = [];
  /** The types of the messages that were held against the schema. */
  seen = new Set();

  /** @param {'chromium' | 'firefox-esr'} program */
  static async open(program) {
    const executablePath = execFileSync('which', [program], { encoding: 'utf8' }).trim();
    const options = program === 'chromium' ? { args: CHROMIUM_FLAGS } : { browser: 'firefox', extraPrefsFirefox: { 'intl.accept_languages': 'en-US' } };
    const tab = new Tab();
    tab.browser = await puppeteer.launch({ executablePath, ...options });
    tab.page = await tab.browser.newPage();
    tab.page.setDefaultTimeout(TIMEOUT_MS);
    tab.page.on('pageerror', (error) => tab.problems.push(error.message));
    tab.page.on('console', (line) => /Content.Security.Policy/i.test(line.text()) && tab.problems.push(line.text()));
    await tab.page.setViewport(SIZES.phone);
    if (program === 'chromium') await tab.#checkMessages();
    return tab;
  }

  /** Waits until an element says something. */
  async says(selector, text) {
    const has = (selector, text) => document.querySelector(selector)?.innerText.includes(text);
    await this.page.waitForFunction(has, { polling: 50 }, selector, text).catch(async () => {
      assert.fail(`${selector} does not say "${text}":\n${await this.page.evaluate(() => document.body.innerText)}\n${this.problems}`);
    });
  }

  tap(selector) {
    return this.page.locator(selector).click().catch(async (error) => {
      assert.fail(`${selector} cannot be tapped (${error.message}):\n${await this.page.evaluate(() => document.body.innerText)}`);
    });
  }

  /** Presses on the middle of an element, moves by so much, and lets go. */
  async drag(selector, x, y) {
    const element = await this.page.waitForSelector(selector);
    await element.scrollIntoView();
    const { x: fromX, y: fromY } = await element.clickablePoint();
    await this.page.mouse.move(fromX, fromY);
    await this.page.mouse.down();
    await this.page.mouse.move(fromX + x, fromY + y, { steps: 5 });
    await this.page.mouse.up();
  }

  /** Takes a view's screenshots at both sizes, light and dark, and has axe look at each. */
  async look(folder, view) {
    const { page } = this;
    await page.evaluate(require('axe-core').source);
    for (const [size, viewport] of Object.entries(SIZES).reverse()) {
      for (const scheme of ['dark', 'light']) {
        await page.setViewport(viewport);
        await page.emulateMediaFeatures([
          { name: 'prefers-color-scheme', value: scheme },
          { name: 'prefers-reduced-motion', value: 'reduce' },
        ]);
        const { violations } = await page.evaluate(() => (scrollTo(0, 0), axe.run({ preload: false })));
        const name = `${view}-${size}-${scheme}`;
        this.problems.push(...violations.flatMap(({ id, nodes }) => nodes.map((node) => `${name}: ${id} at ${node.target}`)));
        if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) this.problems.push(`${name} is too wide`);
        await page.screenshot({ path: `${folder}/${name}.png` });
      }
    }
  }

  async #checkMessages() {
    const ajv = new Ajv().addSchema(strictSchema(), 'api');
    const session = await this.page.createCDPSession();
    await session.send('Network.enable');
    for (const [event, way] of [['Sent', 'up'], ['Received', 'down']]) {
      session.on(`Network.webSocketFrame${event}`, ({ response: { opcode, payloadData } }) => {
        if (opcode !== 1) return;
        const message = JSON.parse(payloadData);
        this.seen.add(message.type);
        if (!ajv.validate(`api#/$defs/${way}`, message)) this.problems.push(`not in the schema: ${payloadData}`);
      });
    }
  }
}
