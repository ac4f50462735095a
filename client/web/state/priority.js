// Lets other downloads wait for the sound, with which they share the network link.

import { player } from './app.js';

const CHECK_MS = 50;

/** @param {() => boolean} isBusy */
export async function waitWhile(isBusy) {
  while (isBusy()) await new Promise((resolve) => setTimeout(resolve, CHECK_MS));
}

/** Delays prefetching until the player does not need the link. */
export const whenLinkIsSpare = () => waitWhile(() => player.needsLink);
