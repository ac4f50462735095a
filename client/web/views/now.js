// The current song: cover, title, waveform with the position, the room's controls, and the same on the lock screen.

import { showOnLockScreen } from '../sound/phone.js';
import { positionAt, spanAt } from '../sound/timeline.js';
import { now as texts } from '../texts.js';
import { addedBy, changes, command, find, input, minutes, setIcon, show, tint, write } from './dom.js';

/** @import {Entry, RoomState} from '../api.js' */

/** In CSS pixels. */
const BAR = { width: 3, every: 5, least: 3 };
const SEEK_STEP_MS = 5_000;

export class NowView {
  #room;
  #nodes;
  #own;
  /** @type {Entry | null} */
  #entry = null;
  #isPlaying = false;
  #positionMs = 0;
  /** From 0 to 255. @type {Uint8Array} */
  #peaks = new Uint8Array();
  #cover = '';
  #isSeeking = false;
  #changed = { track: changes(), lockScreen: changes(), wave: changes() };

  /**
   * @param {import('../net/room.js').Room} room
   * @param {import('../net/nodes.js').Nodes} nodes
   * @param {import('./sound.js').SoundView} own
   */
  constructor(room, nodes, own) {
    this.#room = room;
    this.#nodes = nodes;
    this.#own = own;
    for (const kind of ['back', 'skip', 'vote']) find(kind).onclick = () => this.#send(kind);
    find('toggle').onclick = () => this.#send(this.#isPlaying ? 'pause' : 'play');
    const seek = input('seek');
    seek.oninput = () => {
      this.#isSeeking = true;
      this.#drawPosition(seek.valueAsNumber);
    };
    seek.onchange = () => this.#seek(seek.valueAsNumber);
    seek.onpointercancel = seek.onblur = () => (this.#isSeeking = false);
    seek.onkeydown = (event) => {
      const sign = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 }[event.key];
      if (!sign) return;
      event.preventDefault();
      this.#seek(this.#positionMs + sign * SEEK_STEP_MS);
    };
  }

  /** @param {Entry | null} entry @param {RoomState} state @param {number | null} nowNs */
  draw(entry, state, nowNs) {
    this.#entry = entry;
    // A command shows at once, though it is heard a moment later.
    this.#isPlaying = state.spans.at(-1)?.playing ?? false;
    if (this.#changed.track(entry?.track ?? null)) this.#load(entry);
    this.#drawLockScreen(entry, state);
    if (document.hidden) return;
    write('title', entry?.title ?? texts.nothing);
    write('artist', entry ? entry.artist : this.#room.may('add') ? texts.addFirst : '');
    write('note', entry?.note ?? '');
    write('added-by', entry ? addedBy(this.#room, entry) : '');
    write('length', entry ? minutes(entry.length_ms) : '');
    this.#drawControls(entry, state);
    const span = nowNs === null ? null : spanAt(state.spans, nowNs);
    const isCurrent = span && nowNs !== null && span.song?.entry === entry?.entry;
    if (!this.#isSeeking) this.#drawPosition(isCurrent ? positionAt(span, nowNs) / 1e6 : 0);
  }

  /** @param {Entry | null} entry @param {RoomState} state */
  #drawControls(entry, { votes }) {
    const room = this.#room;
    const maySkip = this.#maySkip();
    show({ back: room.may('back'), toggle: room.may('pause'), skip: maySkip, vote: !!entry && !maySkip && room.may('vote') });
    input('skip').disabled = !entry;
    input('seek').disabled = !entry || !room.may('seek');
    setIcon(find('toggle'), this.#isPlaying ? 'pause' : 'play');
    find('toggle').setAttribute('aria-label', this.#isPlaying ? texts.pause : texts.play);
    write('vote', votes.by.length > 0 ? texts.votes(votes.by.length, votes.needed) : texts.vote);
    find('vote').setAttribute('aria-pressed', `${votes.by.some((person) => room.isYou(person))}`);
  }

  /** @param {number} positionMs */
  #drawPosition(positionMs) {
    const [lengthMs, seek] = [this.#entry?.length_ms ?? 0, input('seek')];
    this.#positionMs = positionMs;
    write('position', this.#entry ? minutes(positionMs) : '');
    [seek.max, seek.value] = [`${lengthMs}`, `${positionMs}`];
    seek.setAttribute('aria-valuetext', texts.positionOf(minutes(positionMs), minutes(lengthMs)));

    const canvas = /** @type {HTMLCanvasElement} */ (find('waveform'));
    const { clientWidth: width, clientHeight: height } = canvas;
    const [bars, style, peaks] = [Math.floor(width / BAR.every), getComputedStyle(canvas), this.#peaks];
    const played = lengthMs > 0 ? Math.round((bars * positionMs) / lengthMs) : 0;
    const colours = ['--accent', '--line'].map((name) => style.getPropertyValue(name));
    const pen = canvas.getContext('2d');
    if (!pen || !this.#changed.wave([played, width, colours, peaks.length, this.#entry?.track])) return;
    [canvas.width, canvas.height] = [width * devicePixelRatio, height * devicePixelRatio];
    pen.scale(devicePixelRatio, devicePixelRatio);
    const loudest = Math.max(1, ...peaks);
    for (let bar = 0; bar < bars; bar += 1) {
      const part = peaks.subarray(Math.floor((bar * peaks.length) / bars), Math.ceil(((bar + 1) * peaks.length) / bars));
      const mean = part.reduce((sum, peak) => sum + peak / part.length, 0);
      const tall = Math.max(BAR.least, (height * mean) / loudest);
      pen.fillStyle = colours[bar < played ? 0 : 1];
      pen.fillRect((bar * width) / bars, (height - tall) / 2, BAR.width, tall);
    }
  }

  /**
   * The lock screen's pause only mutes this device: Android sends the same action when headphones are unplugged.
   * @param {Entry | null} entry
   * @param {RoomState} state
   */
  #drawLockScreen(entry, state) {
    const [mayPause, own] = [this.#room.may('pause'), this.#own];
    const song = { title: entry?.title ?? texts.nothing, artist: entry?.artist, album: state.name };
    const sounds = this.#isPlaying && !own.isMuted;
    if (!this.#changed.lockScreen([song, this.#cover, sounds, this.#room.you, this.#maySkip()])) return;
    document.title = entry ? `${entry.title} · ${state.name}` : state.name;
    showOnLockScreen({ ...song, artwork: this.#cover ? [{ src: this.#cover }] : [] }, sounds, {
      pause: () => own.mute(true),
      play: () => {
        if (mayPause && !own.isMuted && !this.#isPlaying) this.#send('play');
        own.mute(false);
      },
      nexttrack: this.#maySkip() ? () => this.#send('skip') : null,
      previoustrack: this.#room.may('back') ? () => this.#send('back') : null,
    });
  }

  /** A song without a cover or a waveform has a colour and a flat line. @param {Entry | null} entry */
  async #load(entry) {
    URL.revokeObjectURL(this.#cover);
    [this.#cover, this.#peaks] = ['', new Uint8Array()];
    show({ 'cover-image': false });
    if (!entry) return;
    tint(find('cover'), entry.track);
    const fetch = (/** @type {string} */ what) => this.#nodes.get(`/audio/${entry.track}/${what}`).catch(() => null);
    const [waveform, cover] = await Promise.all([fetch('waveform'), entry.has_cover ? fetch('cover') : null]);
    if (this.#entry?.track !== entry.track) return;
    if (waveform) this.#peaks = new Uint8Array(waveform.bytes);
    if (!cover) return;
    this.#cover = URL.createObjectURL(new Blob([cover.bytes], { type: cover.headers.get('content-type') ?? '' }));
    find('cover-image').setAttribute('src', this.#cover);
    show({ 'cover-image': true });
  }

  #maySkip() {
    const isOwn = !!this.#entry && this.#room.isYou(this.#entry.added_by);
    return this.#room.may('skip') || (isOwn && this.#room.may('edit_own'));
  }

  /** @param {number} ms */
  async #seek(ms) {
    const lastMs = (this.#entry?.length_ms ?? 0) - 1;
    await this.#send('seek', { position_ms: Math.round(Math.max(0, Math.min(lastMs, ms))) });
    this.#isSeeking = false;
  }

  /** Each command names the song that was seen, so that two who skip at once skip one song. @param {string} kind */
  #send(kind, more = {}) {
    return command(this.#room, { kind, entry: this.#entry?.entry ?? 0, ...more });
  }
}
