// The tags and the files of a song.

import { isGuest, nodes, rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { button, h } from '../../ui/dom.js';
import { minutes } from '../../ui/format.js';
import { attempt, dialog } from '../../ui/overlays.js';
import { later } from '../../ui/states.js';
import { editRegions } from '../account/regions.js';

/** @import {Row, SongFile} from '../../wire.js' */

/** @type {Record<string, string>} */
const STATES = {
  copied: 'Copied to the server',
  indexed: 'Only in its folder',
  offline: 'Its folder is offline',
  missing: 'The file is missing',
};

/** @param {import('../../types.js').Row} song */
export function showDetails({ id, title }) {
  const loadDetails = async () => {
    const { files } = await rpc('Browse/Files', { id, room: isGuest() ? visit.code : '' });
    const fileParts = files.flatMap((file, index) => [
      h('h3', '', index === 0 ? 'File' : 'Other encoding'),
      fileFacts(file),
    ]);
    return [tags(files[0].song), ...fileParts];
  };

  dialog(title, ({ close }) => {
    const limit = () => {
      close();
      attempt(() => editRegions({ type: 'item', id, title }));
    };
    return [
      later(loadDetails),
      nodes.person?.kind === 'operator' && button('Limit to regions', limit, { glyph: 'globe' }),
    ];
  });
}

/**
 * A list of labels and values. Empty values are left out.
 * @param {Record<string, string | number | false>} values Keyed by label.
 */
function facts(values) {
  const known = Object.entries(values).filter(([, value]) => value);
  const items = known.flatMap(([label, value]) => [h('dt', 'quiet', label), h('dd', '', h('bdi', '', `${value}`))]);
  return h('dl', 'song-facts', items);
}

/** @param {Row} song */
const tags = (song) =>
  facts({
    Artist: song.artist,
    Album: song.album,
    'Album artist': song.album_artist,
    Composer: song.composer,
    Disc: song.disc,
    Track: song.number,
    Released: song.date,
    Genre: song.genres.map(({ name }) => name).join(', '),
    Length: minutes(song.length_ms),
    Label: song.label,
    ISRC: song.isrc,
    MusicBrainz: song.musicbrainz_id,
  });

/** @param {SongFile} file */
function fileFacts({ song, path, codec, bytes, cue, sample_rate: rate, channels, loudness }) {
  const size = bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
  return facts({
    Format: codec.toUpperCase(),
    Size: bytes > 0 && `${size}${cue ? ', for all tracks of its cue sheet' : ''}`,
    // The file's size includes tags and pictures, so this is an estimate.
    Bitrate: !cue && bytes > 0 && song.length_ms > 0 && `about ${Math.ceil((8 * bytes) / song.length_ms)} kbit/s`,
    'Sample rate': rate > 0 && `${rate / 1000} kHz`,
    Channels: channels,
    // The node sends hundredths of a LUFS.
    Loudness: loudness !== null && `${(loudness / 100).toFixed(1)} LUFS`,
    Source: song.source || 'Uploaded',
    Path: path,
    Added:
      song.added_unix > 0 && new Date(1000 * song.added_unix).toLocaleDateString(undefined, { dateStyle: 'medium' }),
    Storage: STATES[song.state],
  });
}
