// The page that tests this device's sound, and offers a report of the results.

import { FILES_URL } from '../../net/version.js';
import { sound } from '../../state/sound.js';
import { button, fill, h, heading, section } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { t } from '../../ui/language.js';
import { attempt, toast } from '../../ui/overlays.js';
import { Beeper } from './beeper.js';
import { checkClock, checkCodecs, checkLockedScreen, checkOutput, checkWakeLock } from './checks.js';

/** @import {Finding} from './checks.js' */

const TITLES = {
  codecs: t('Audio formats'),
  'wake-lock': t('Keeping the screen on'),
  output: t('Sound output'),
  clock: t('Clock'),
  'locked-screen': t('Locked screen'),
};
const GLYPHS = /** @type {const} */ ({ good: 'check', limited: 'warning', untested: 'info', waiting: 'more' });
const ABOUT = t('This takes a minute, and plays a beep every second. Turn the volume up a little. Nothing is sent.');

/** @typedef {keyof typeof TITLES} Check */

/** @param {import('../../types.js').Context} context */
export function deviceTestView({ signal }) {
  const results = h('div', 'contents');
  const run = async () => {
    start.disabled = true;
    await attempt(() => runTest(results, signal));
    start.disabled = false;
  };
  const start = button(t('Start the test'), run, { id: 'start-test', className: 'primary' });

  return h(
    'div',
    { id: 'device-test', className: 'view narrow' },
    heading(t('Test this device')),
    h('p', 'quiet', ABOUT),
    h('div', 'actions', start),
    results,
  );
}

/**
 * Call it inside a tap, which the sound and the wake lock need.
 * @param {HTMLElement} parent
 * @param {AbortSignal} signal
 */
async function runTest(parent, signal) {
  const beeper = new Beeper();
  const wakeLock = checkWakeLock();
  const skip = new AbortController();
  signal.addEventListener('abort', () => {
    skip.abort();
    beeper.close();
  });

  const list = h('ul', { ariaLive: 'polite' });
  fill(parent, list);
  /** @type {Record<Check, (item: HTMLElement) => Promise<Finding>>} */
  const checks = {
    codecs: checkCodecs,
    'wake-lock': () => wakeLock,
    output: () => checkOutput(beeper),
    clock: () => checkClock(beeper),
    'locked-screen': (item) => askToLock(item, beeper, skip),
  };

  /** @type {Map<Check, Finding>} */
  const findings = new Map();
  try {
    for (const name of /** @type {Check[]} */ (Object.keys(checks))) {
      if (signal.aborted) return;
      const item = list.appendChild(h('li', { id: `check-${name}` }));
      show(item, name, 'waiting', t('Testing…'));
      const finding = await checks[name](item);
      show(item, name, finding.verdict, finding.text);
      findings.set(name, finding);
    }
  } finally {
    skip.abort();
    beeper.close();
  }
  parent.append(reportSection(report(findings)));
}

/**
 * @param {HTMLElement} item
 * @param {Check} name
 * @param {keyof typeof GLYPHS} verdict
 * @param {string} text
 * @param {HTMLElement} [action]
 */
function show(item, name, verdict, text, action) {
  item.className = verdict;
  fill(item, icon(GLYPHS[verdict]), h('div', '', h('b', '', TITLES[name]), h('p', '', text), action));
}

/**
 * @param {HTMLElement} item
 * @param {Beeper} beeper
 * @param {AbortController} skip
 */
function askToLock(item, beeper, skip) {
  const skipButton = button(t('Skip this step'), () => skip.abort(), { id: 'skip-lock' });
  const ask = (/** @type {string} */ text) => show(item, 'locked-screen', 'waiting', text, skipButton);
  ask(t('Lock the screen now, and listen to the beeps. Come back after 30 seconds.'));
  item.scrollIntoView({ block: 'nearest' });

  const askAgain = () => ask(t('That was too short. Lock the screen again, for 30 seconds.'));
  return checkLockedScreen(beeper, skip.signal, askAgain);
}

/**
 * The results in English, for a bug report. It has no name, address or secret.
 * @param {Map<Check, Finding>} findings
 */
function report(findings) {
  const device = {
    browser: navigator.userAgent,
    'files of the app': FILES_URL.split('/').at(-2) ?? null,
    'secure context': isSecureContext,
    'installed as an app': matchMedia('(display-mode: standalone)').matches,
    'audio session': 'audioSession' in navigator,
    'speaker delay in ms': sound.trimMs,
  };
  const factLines = (/** @type {Finding['facts']} */ facts) =>
    Object.entries(facts).map(([name, value]) => `  ${name}: ${value ?? 'not available'}`);

  const results = [...findings].flatMap(([name, { verdict, facts }]) => [`${name}: ${verdict}`, ...factLines(facts)]);
  return ['Jam device test', ...factLines(device), ...results].join('\n');
}

/** @param {string} text */
function reportSection(text) {
  const field = h('textarea', { id: 'test-report', readOnly: true, value: text, lang: 'en', ariaLabel: t('Report') });
  const copy = () => {
    field.select();
    // Unlike the Clipboard API, this also works over plain HTTP.
    toast(document.execCommand('copy') ? t('Report copied') : t('The report is selected: copy it'));
  };

  return section(
    t('Report'),
    button(t('Copy'), copy, { id: 'copy-report' }),
    h('p', 'quiet small', t('It names your browser, and holds no name, address or password.')),
    field,
  );
}
