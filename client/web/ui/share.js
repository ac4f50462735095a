// Handing a link or a file to the user.

import { nodes } from '../state/app.js';
import { isLoopback, publicLink } from '../state/links.js';
import { dialog } from './dialogs.js';
import { button, h } from './dom.js';
import { t } from './language.js';
import { toast } from './overlays.js';
import { later } from './states.js';

/** The width of the blank margin around a QR code, in modules, as its standard requires. */
const QUIET_ZONE = 4;
/** How long the URL of a downloaded file stays valid. */
const OBJECT_URL_MS = 60_000;

/**
 * Draws a QR code with one pixel per module. The node encodes it, as rows of zeros and ones.
 * @param {string} text
 */
export async function qrCode(text) {
  const { rows } = await nodes.post('/web/qr', { text });
  const side = rows.length + 2 * QUIET_ZONE;
  const canvas = h('canvas', {
    className: 'qr',
    role: 'img',
    ariaLabel: t('QR code of the link'),
    width: side,
    height: side,
  });
  canvas.dataset.link = text;

  const context = canvas.getContext('2d');
  for (const [y, row] of rows.entries()) {
    for (const { index: x } of row.matchAll(/1/g)) context?.fillRect(QUIET_ZONE + x, QUIET_ZONE + y, 1, 1);
  }
  return canvas;
}

/**
 * A link as text, with buttons to copy and share it.
 * @param {string} url
 */
export function copyBox(url) {
  const text = h('input', { id: 'invite-link', readOnly: true, value: url, ariaLabel: t('Link') });
  const copy = () => {
    text.select();
    // Unlike the Clipboard API, this also works over plain HTTP.
    toast(document.execCommand('copy') ? t('Link copied') : t('The link is selected: copy it'));
  };

  const report = (/** @type {DOMException} */ failure) => {
    // A user who cancels needs no message.
    if (failure.name !== 'AbortError') toast(t('The link could not be shared. Copy it instead.'));
  };
  const share = 'share' in navigator && button(t('Share'), () => navigator.share({ url }).catch(report));
  return h('div', 'inline', text, button(t('Copy'), copy, { className: 'primary' }), share);
}

/**
 * A link as a QR code and as text, with buttons to copy and share it.
 * @param {string} url
 * @param {string} about
 */
export async function linkBox(url, about) {
  return [
    await qrCode(url),
    h('p', { id: 'invite-state', className: 'quiet centered' }, about),
    isLoopback(url) &&
      h('p', 'problem', t('This link works only on this computer, because the server has no network address.')),
    copyBox(url),
  ];
}

/**
 * Opens a dialog with the public link to a path of the app.
 * @param {string} title
 * @param {string} path
 * @param {string} about
 */
export const showLink = (title, path, about) =>
  dialog(title, () => later(async () => linkBox(await publicLink(path), about)));

/**
 * @param {string} name
 * @param {Blob} file
 */
export function download(name, file) {
  const href = URL.createObjectURL(file);
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), OBJECT_URL_MS);
}
