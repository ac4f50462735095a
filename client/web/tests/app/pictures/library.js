// The library in the manual's pictures: the test collection with cover art, and without its odd
// cases. Argument: a folder, in which it writes Music.

import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { copyCollection, writeCover, writeSong } from '../collection.js';
import { writeLyrics } from '../words.js';

/** Untagged songs, and albums that would need a Japanese font. */
const LEFT_OUT = ['Unsorted', 'Tapes', 'Various Artists', '青い灯台守'];

const [dir] = process.argv.slice(2);
const music = `${dir}/Music`;
const { albums, songs } = copyCollection(dir);

for (const [at, album] of albums.entries()) writeCover(`${music}/${album.folder}/cover.png`, at);
for (const folder of LEFT_OUT) rmSync(`${music}/${folder}`, { recursive: true });

// This album plays in the pictures. The collection's songs have a flat waveform, placeholder
// lyrics and a sample rate of 8 kHz.
for (const song of songs.filter(({ album }) => album === 'Amber Harbour')) {
  const { title, artist, album, number, genre, year, secs } = song;
  const stem = `${music}/${song.path.replace(/\.flac$/, '')}`;
  const wav = writeSong(`${dir}/song.wav`, { title, artist, album, number, genre, year, secs, soundSecs: secs });
  execFileSync('ffmpeg', ['-v', 'error', '-y', '-i', wav, '-ar', '48000', `${stem}.flac`]);
  writeLyrics(`${stem}.lrc`);
}
