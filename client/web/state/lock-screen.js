// The current song in the tab's title and on the lock screen.

import { showOnLockScreen } from '../sound/phone.js';
import { changed, changes, events } from './app.js';
import { asRow } from './catalog.js';
import { control } from './commands.js';
import { coverUrl } from './covers.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

export function startLockScreen() {
  const [isNewTrack, isNew] = [changes(), changes()];
  let cover = '';
  events.addEventListener('tick', () => {
    const { current, state } = visit;
    if (isNewTrack(current?.track ?? '')) {
      cover = '';
      if (current) {
        coverUrl(asRow(current), 600).then((url) => {
          if (visit.current?.track === current.track) cover = url;
          changed();
        });
      }
    }
    const song = { title: current?.title ?? 'Nothing is playing', artist: current?.artist, album: state?.name };
    const [sounds, maySkip] = [visit.isPlaying && !sound.isMuted, visit.may('skip', current)];
    if (!isNew([song, cover, sounds, visit.room?.you, maySkip, sound.state === 'remote'])) return;
    document.title = [current?.title, state?.name ?? 'Jam'].filter(Boolean).join(' · ');
    showOnLockScreen({ ...song, artwork: cover ? [{ src: cover }] : [] }, sounds, {
      // Android sends the same action when headphones are unplugged, which must not pause a party.
      pause: () => (visit.isJam || !visit.may('manage') ? sound.mute(true) : control('pause')),
      play: () => {
        if (visit.may('pause') && !sound.isMuted && !visit.isPlaying) control('play');
        sound.mute(false);
      },
      nexttrack: maySkip ? () => control('skip') : null,
      previoustrack: visit.may('back') ? () => control('back') : null,
    });
  });
}
