// Prepares the cover beside an uploaded song, and sends its lyrics.

import { withText } from '../phrases.js';
import { t } from '../ui/language.js';
import { failureOf, UNANSWERED } from './failure.js';

/** @import {Nodes} from './nodes.js' */

/** A cover shares a request with the last piece of its song. */
const COVER_BYTES_MAX = 400_000;
const COVER_SIDES = [1000, 600, 300];
const JPEG_QUALITY = 0.85;
const LYRICS_BYTES_MAX = 256 << 10;
const LYRICS_TIMEOUT_MS = 30_000;
const TOO_MANY_REQUESTS = 429;

/** @type {WeakMap<File, Promise<Blob | undefined>>} */
const scaled = new WeakMap();

/**
 * The picture, made small enough to send. Undefined if it can't be read.
 * @param {File} [picture]
 */
export async function fittedCover(picture) {
  if (!picture || picture.size <= COVER_BYTES_MAX) return picture;

  if (!scaled.has(picture)) {
    const scaling = scale(picture).catch(() => undefined);
    scaled.set(picture, scaling);
  }
  return scaled.get(picture);
}

/** @param {File} picture */
async function scale(picture) {
  const image = await createImageBitmap(picture);
  const canvas = document.createElement('canvas');

  for (const side of COVER_SIDES) {
    const factor = Math.min(1, side / Math.max(image.width, image.height));
    canvas.width = Math.ceil(image.width * factor);
    canvas.height = Math.ceil(image.height * factor);
    canvas.getContext('2d')?.drawImage(image, 0, 0, canvas.width, canvas.height);

    /** @type {Blob | null} */
    const jpeg = await new Promise((resolve) => canvas.toBlob(resolve, 'image/jpeg', JPEG_QUALITY));
    if (jpeg && jpeg.size <= COVER_BYTES_MAX) return jpeg;
  }
  return undefined;
}

/**
 * Sends a track's lyrics. The node detects their encoding. Rejects with a failure.
 * @param {Nodes} nodes
 * @param {string} track
 * @param {File} file
 */
export async function attachLyrics(nodes, track, file) {
  if (file.size > LYRICS_BYTES_MAX) throw new Error(t('Lyrics may have 256 KiB; shorten them.'));

  for (;;) {
    const request = {
      method: 'POST',
      headers: nodes.headers(),
      body: file,
      signal: AbortSignal.timeout(LYRICS_TIMEOUT_MS),
    };
    const answer = await fetch(`${nodes.origin}/web/lyrics/${track}`, request).catch(() => Promise.reject(UNANSWERED));
    if (answer.ok) return;

    const failure = failureOf(answer.status, (name) => answer.headers.get(name), await answer.text());
    if (answer.status !== TOO_MANY_REQUESTS || !failure.wait_ms) throw await withText(failure);
    await new Promise((resolve) => setTimeout(resolve, Number(failure.wait_ms)));
  }
}
