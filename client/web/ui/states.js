// The loading, empty and error states of views.

import { BASE } from '../net/base.js';
import { isOutdated } from '../net/version.js';
import { explain } from '../texts.js';
import { button, fill, h, link } from './dom.js';
import { icon } from './icons.js';

/** @import {Child, IconName} from './dom.js' */

export const loading = () => h('div', { className: 'loading', role: 'status', ariaLabel: 'Loading' }, icon('jam'));

/** @param {IconName} glyph @param {string} title @param {string} about @param {...Child} actions */
export const empty = (glyph, title, about, ...actions) =>
  h('div', 'empty', icon(glyph), h('h2', '', title), h('p', 'quiet', about), h('div', 'actions', actions));

/** @param {unknown} failure @param {() => unknown} retry */
export function failed(failure, retry) {
  const { code } = /** @type {{code?: string}} */ (failure);
  if (isOutdated(failure)) {
    const reload = button('Reload', () => location.reload(), { id: 'reload', className: 'primary' });
    return empty('warning', 'Jam has been updated', explain(failure), reload);
  }
  if (failure instanceof Error) console.error(failure);
  const onward = ['logged_out', 'unauthenticated'].includes(code ?? '')
    ? button('Log in', () => location.assign(`${BASE}/login`), { className: 'primary' })
    : button('Try again', retry, { className: 'primary' });
  return empty('warning', 'This could not be loaded', explain(failure), onward, link('/', 'button', 'Home'));
}

/** A part that loads by itself. `build` gets a function that loads it again. @param {(again: () => Promise<void>) => Promise<Child | Child[]>} build */
export function later(build) {
  const parent = h('div', 'contents', loading());
  let runs = 0;
  const run = async () => {
    const own = ++runs;
    const built = await build(run).catch((failure) => failed(failure, run));
    if (own === runs) fill(parent, built);
  };
  run();
  return parent;
}

/** A view without the shell, for the ways in and out. @param {string} title @param {string} about @param {...Child} children */
export const gate = (title, about, ...children) =>
  h(
    'div',
    'gate bare',
    h('span', 'logo', icon('jam')),
    h('h1', { id: 'door-title', dir: 'auto' }, title),
    h('p', { id: 'door-about', className: 'quiet' }, about),
    children,
  );
