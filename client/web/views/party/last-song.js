// Calling the last song of the evening, and undoing that. Both functions reject if the request fails.

import { rpc } from '../../state/app.js';
import { connectedRoom } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { confirm, toast } from '../../ui/overlays.js';

export async function callLastSong() {
  const { code } = connectedRoom();
  const stops = visit.current ? ', the music stops after the current song,' : '';
  const about = `Requests close${stops} and everybody gets a recap. You can undo this.`;
  const verb = visit.current ? 'Make it the last song' : 'End the evening';
  if (!(await confirm('End the evening?', about, verb))) return;
  await rpc('Party/LastSong', { room: code });
}

export async function openRequests() {
  await rpc('Party/LastSong', { room: connectedRoom().code, cancel: true });
  toast('Requests are open');
}
