// Lets other downloads wait for the sound, with which they share the network link.

import { player } from './app.js';

const CHECK_MS = 50;
/** This is short, because the user is looking at the view that waits. */
const FIRST_SOUND_MS_MAX = 2_000;

const pause = () => new Promise((resolve) => setTimeout(resolve, CHECK_MS));

/** Delays the content of a view until the first sound. */
export async function afterFirstSound() {
  const untilMs = performance.now() + FIRST_SOUND_MS_MAX;
  while (player.state === 'joining' && performance.now() < untilMs) await pause();
}

/** Delays prefetching until the player does not need the link. */
export async function whenLinkIsSpare() {
  while (player.needsLink) await pause();
}
