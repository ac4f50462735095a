// Style sheets that load with the modules that need them.

import { FILES_URL, loadFailure } from '../net/version.js';

/** @type {Map<string, Promise<unknown>>} */
const sheets = new Map();

/** Adds `styles/NAME.css` once, and resolves when it applies. A failed load is tried again by the next call. @param {string} name */
export function loadStyles(name) {
  const loading =
    sheets.get(name) ??
    new Promise((onload, reject) => {
      const link = document.createElement('link');
      const onerror = () => {
        sheets.delete(name);
        link.remove();
        loadFailure().then(reject);
      };
      const href = `${FILES_URL}styles/${name}.css`;
      document.head.append(Object.assign(link, { rel: 'stylesheet', href, onload, onerror }));
    });
  sheets.set(name, loading);
  return loading;
}

/**
 * A module together with its sheet: `styled('party', import(…))`.
 * @template Module
 * @param {string} name
 * @param {Promise<Module>} module
 */
export const styled = async (name, module) => (await Promise.all([module, loadStyles(name)]))[0];
