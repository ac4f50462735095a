// Makes this page one of its account's speakers.

import { Speaker } from '../sound/speaker.js';
import { explain } from '../texts.js';
import { toast } from '../ui/overlays.js';
import { changed, events, nodes, player } from './app.js';
import { offerWaitingSpeakers } from './next-party.js';
import { sound } from './sound.js';
import { noteTakeover } from './takeover.js';
import { visit } from './visit.js';

export function startSpeaker() {
  if (sound.speaker) return;

  const speaker = new Speaker(nodes, player, {
    onChange: changed,
    onVolume: (percent, isMuted) => sound.setLevel(percent, isMuted ? 'user' : null),
    onRoom: (code) => visit.open(code),
    onFailure: (failure) => toast(explain(failure)),
    onTakeover: noteTakeover,
  });
  sound.speaker = speaker;
  speaker.setVolume(speaker.id, sound.volume, sound.isMuted);

  const follow = () => {
    speaker.enter((!visit.isWall && visit.code) || null, { silent: player.state === 'remote' });
    // A wall is not one of the account's speakers, but may still play.
    if (visit.isWall) player.gate.reset(true);
  };

  events.addEventListener('room', follow);
  // If this fails, the device picker still offers them.
  events.addEventListener('created', () => offerWaitingSpeakers().catch(() => {}));
  follow();
}
