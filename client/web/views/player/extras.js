// The player's parts that can wait until after the first sound: the waveform, links, the like button, the menu, and the
// side panel of the full-screen player.

import { changed, changes, isGuest, nodes, offline, watch } from '../../state/app.js';
import { resolve } from '../../state/catalog.js';
import { currentEpisode, currentLyrics } from '../../state/current.js';
import { deck, queuePath } from '../../state/deck.js';
import { liveProblem } from '../../state/live.js';
import { yieldToOtherTabs } from '../../state/other-tabs.js';
import { upgradeAdvice } from '../../state/upgrade-advice.js';
import { visit } from '../../state/visit.js';
import { waveformPeaks } from '../../state/waveform.js';
import { dotted, fill, h, iconButton, link, live, write } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { later } from '../../ui/states.js';
import { openMenu, pathOf } from '../library/rows.js';
import { likeButton } from '../playlists/likes.js';
import { notices } from '../room/status.js';
import { startCaptions } from './captions.js';
import { reportSongsCutShort } from './cut-short.js';
import { lyricsOrNotes } from './lyrics.js';
import { isExpanded, queueContent, slots } from './player.js';
import { waveforms } from './timeline.js';
import { sleepButton, speedButton } from './timing.js';

/** @import {Row} from '../../types.js' */

/** Whether the full-screen player has room for its side panel. styles/player.css has the same size. */
const largeScreen = matchMedia('(min-width: 1100px) and (min-height: 560px)');
largeScreen.onchange = changed;

export function startExtras() {
  notices.append(liveNotice());
  waveforms.peaksOf = waveformPeaks(nodes, changed);
  startCaptions();
  reportSongsCutShort();
  yieldToOtherTabs();
  live(undefined, () => [deck().song?.id, offline.isOn, isGuest()], actions, slots.extras);
  slots.timing.append(speedButton(), sleepButton());
  followCredits();

  const hasSide = () => isExpanded() && largeScreen.matches && queuePath();
  live(undefined, hasSide, (signal) => hasSide() && sidePanel(signal), slots.side);
}

/** Keeps the links to the current song's artists and album up to date. */
function followCredits() {
  const isNew = changes();
  watch(undefined, async () => {
    const { song } = deck();
    const episode = currentEpisode().value;
    if (!isNew([song?.id, !episode])) return;

    fill(slots.credits);
    if (!song) return;
    const row = episode?.song ?? (await resolve(song));
    if (deck().song?.id === song.id) fill(slots.credits, credits(row, !!episode));
  });
}

function actions() {
  const { song } = deck();
  if (!song || deck().forbids?.('like')) return null;
  return [
    !isGuest() && likeButton(song),
    iconButton('more', t('More about this song'), (event) => openMenu(event, song)),
  ];
}

/**
 * A song's artists and album. Only those that the user may open are links.
 * @param {Row} song
 * @param {boolean} isEpisode
 */
function credits({ artist, artists = [], album, album_id: albumId }, isEpisode) {
  const links = isEpisode ? [] : artists.map(({ id, name }) => link(pathOf({ type: 'artist', id }), 'quiet', name));
  const separatedLinks = links.flatMap((artistLink) => [', ', artistLink]).slice(1);
  const artistPart = links.length > 0 ? h('span', '', separatedLinks) : artist !== album && artist;

  const path = albumId && pathOf({ type: isEpisode ? 'podcasts' : 'album', id: albumId });
  const albumPart = path && album ? link(path, 'quiet', album) : album;
  return dotted([artistPart, albumPart]);
}

/**
 * The lyrics or an episode's notes, if there are any, and the queue.
 * @param {AbortSignal} signal
 */
function sidePanel(signal) {
  const hasText = () => {
    const episode = currentEpisode().value;
    if (episode) return !!(episode.notes || episode.chapters.length);
    return !!currentLyrics().value?.lines.length;
  };
  const key = () => [deck().key, hasText(), !currentEpisode().value, deck().may('seek'), visit.code];
  const queue = later(() => queueContent(signal));
  return [
    live(signal, key, (signal) => hasText() && lyricsOrNotes(signal), h('div', 'words')),
    h('div', { className: 'scroller upcoming', role: 'region', ariaLabel: t('Queue'), tabIndex: 0 }, queue),
  ];
}

/**
 * Reports problems with live sound. Players that are too old are reported only to DJs, who can do something about them.
 * Others see them under *Who’s here*.
 */
function liveNotice() {
  const notice = h('p', { id: 'live-notice', className: 'notice problem', role: 'status' });
  watch(undefined, () => write(notice, liveProblem() || (visit.isDj ? upgradeAdvice() : '')));
  return notice;
}
