// Lets other downloads wait for the sound, with which they share the link.

import { player } from './app.js';

const CHECK_MS = 50;
/** Somebody is looking at what waits for the first sound. */
const FIRST_SOUND_MS_MAX = 2_000;

const pause = () => new Promise((resolve) => setTimeout(resolve, CHECK_MS));

/** For the content of a view. */
export async function afterFirstSound() {
  const untilMs = performance.now() + FIRST_SOUND_MS_MAX;
  while (player.state === 'joining' && performance.now() < untilMs) await pause();
}

/** For what nobody has asked for yet. */
export async function whenLinkIsSpare() {
  while (player.needsLink) await pause();
}
