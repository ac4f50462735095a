// Makes this page one of its account's speakers.

import { keep, recall } from '../kept.js';
import { Speaker } from '../sound/speaker.js';
import { explain, speakerName } from '../texts.js';
import { toast } from '../ui/overlays.js';
import { changed, events, nodes, player } from './app.js';
import { offerWaitingSpeakers } from './next-party.js';
import { sound } from './sound.js';
import { visit } from './visit.js';

export function startSpeaker() {
  if (sound.speaker) return;

  const speaker = new Speaker(nodes, player, {
    onChange: changed,
    onVolume: (percent, isMuted) => sound.setLevel(percent, isMuted),
    onRoom: (code) => visit.open(code),
    onFailure: (failure) => toast(explain(failure)),
    onTakeover: showTakeover,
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

/**
 * Shows a takeover once in each browser, and only while the page is visible.
 * @param {import('../wire.js').Takeover} takeover
 */
function showTakeover({ speaker, by, at_ms: atMs }) {
  if (document.hidden || recall('takeover') === `${atMs}`) return;
  keep('takeover', atMs);
  toast(`${by} has taken over ${speakerName(speaker)}`);
}
