//! Similar songs, radio picks and mixes, from tags, tastes and sound.
