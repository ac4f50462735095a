// This device's own sound, which changes nothing for others: volume, mute, remote only, its delay, and how well in step it is.

import { keep, recall } from '../kept.js';
import { isWebKit } from '../sound/output.js';
import { onInterruption } from '../sound/phone.js';
import { sound as texts } from '../texts.js';
import { boundMs, dialog, find, input, make, setIcon, show, stepLabel, write } from './dom.js';

const TRIM_STEPS_MS = [-20, -2, 2, 20];
/** No speaker is later, and none is much earlier than its browser says. */
const TRIM_MS = { min: -200, max: 1_000 };
/** WebKit reports a latency that is about this much too short (sendspin-js, pull request 171). Not measured here. */
const WEBKIT_TRIM_MS = 100;

export class SoundView {
  #player;
  #trimMs = Number(recall('trim') ?? (isWebKit() ? WEBKIT_TRIM_MS : 0)) || 0;
  /** An interruption has muted this device, so its end unmutes it. */
  #isInterrupted = false;
  isMuted = false;

  /** @param {import('../sound/player.js').Player} player */
  constructor(player) {
    this.#player = player;
    const [volume, remote, clicks] = [input('volume'), input('remote'), input('clicks')];
    volume.value = recall('volume') ?? '100';
    volume.oninput = () => this.mute(false);
    volume.onchange = () => keep('volume', volume.value);
    find('mute').onclick = () => this.mute(!this.isMuted);
    find('listen').onclick = () => this.#then(() => this.#listen());
    find('step').onclick = () => dialog('sound-dialog').showModal();
    remote.onchange = () => this.#then(() => (remote.checked ? player.stopListening() : this.#listen()));
    clicks.onchange = () => (player.clicks = clicks.checked);
    dialog('sound-dialog').onclose = () => (player.clicks = clicks.checked = false);
    const steps = TRIM_STEPS_MS.map((ms) => make('button', { onclick: () => this.#trimBy(ms) }, texts.trimBy(ms)));
    find('trim').before(...steps.slice(0, 2));
    find('trim').after(...steps.slice(2));
    onInterruption((isInterrupted) => this.#then(() => this.#interrupt(isInterrupted)));
    this.#trimBy(0);
    this.mute(false);
  }

  /** @param {boolean} isMuted */
  mute(isMuted) {
    [this.isMuted, this.#isInterrupted] = [isMuted, false];
    if (!isMuted) this.wake();
    // The ear hears a cube as an even slope.
    this.#player.setVolume(isMuted ? 0 : (input('volume').valueAsNumber / 100) ** 3);
    setIcon(find('mute'), isMuted ? 'muted' : 'sound');
    find('mute').setAttribute('aria-pressed', `${isMuted}`);
  }

  /** Brings back sound that a call has interrupted. */
  wake() {
    if (this.#player.state !== 'remote') this.#player.listen();
  }

  draw() {
    const { state } = this.#player;
    const boundNs = state === 'playing' ? this.#player.boundNs() : null;
    const label = stepLabel(state, boundNs);
    write('step', label.text);
    find('step').dataset.state = label.state;
    write('listen', state === 'remote' ? texts.listenHere : texts.resume);
    show({ listen: state === 'remote' || state === 'blocked' || this.#isInterrupted, 'own-sound': state !== 'remote' });
    input('remote').checked = input('clicks').disabled = state === 'remote';
    if (!dialog('sound-dialog').open) return;
    const { underruns, silences } = this.#player.report();
    write('sound-state', boundNs === null ? texts.states[state] : texts.honest(boundMs(boundNs), underruns, silences));
  }

  #listen() {
    this.#player.listen();
    this.#interrupt(false);
  }

  /** A device that was muted before an interruption stays muted after it. @param {boolean} isInterrupted */
  #interrupt(isInterrupted) {
    if (this.isMuted && !this.#isInterrupted) return;
    this.mute(isInterrupted);
    this.#isInterrupted = isInterrupted;
  }

  /** @param {number} ms */
  #trimBy(ms) {
    this.#trimMs = Math.max(TRIM_MS.min, Math.min(TRIM_MS.max, this.#trimMs + ms));
    if (ms !== 0) keep('trim', this.#trimMs);
    this.#player.setTrim(this.#trimMs);
    write('trim', texts.trim(this.#trimMs));
  }

  /** @param {() => void} change */
  #then(change) {
    change();
    this.draw();
  }
}
