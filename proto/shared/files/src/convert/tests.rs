use std::fs;

use super::*;

const LIMITS: Limits = Limits { secs_max: 60 };

fn installed(scratch: &Path) -> Ffmpeg {
    Ffmpeg::find(scratch).expect("ffmpeg is needed for this test; scripts/test installs it")
}

fn encode(path: &Path) {
    let options = "-v error -f lavfi -i sine=d=5 -metadata title=Café -metadata track=3".split(' ');
    assert!(
        Command::new("ffmpeg").args(options).arg(path).output().expect("it runs").status.success()
    );
}

#[test]
fn a_conversion_keeps_tags_and_length_and_is_repeatable() {
    let folder = tempfile::tempdir().expect("a folder");
    let ffmpeg = installed(folder.path());
    for name in ["-i 100%d.wv", "a:b.wma"] {
        let path = folder.path().join(name);
        encode(&path);

        let refusal = jam_media::tags(&path).expect_err("it is not decoded here");
        let format = Convertible::of(&refusal).expect("it is converted");
        let header = ffmpeg.header(&path, format, LIMITS).expect("a header");
        assert_eq!((&*header.details.title, header.details.number), ("Café", 3), "{name}");

        let [first, second] = [(); 2].map(|()| ffmpeg.convert(&path, format).expect("FLAC"));
        assert!(fs::read(&first).expect("read") == fs::read(&second).expect("read"));
        let song = jam_media::inspect(Box::new(first.into_file()), LIMITS).expect("a song");
        for length_ms in [song.frames * 1000 / 44_100, header.length_ms.into()] {
            assert!(length_ms.abs_diff(5000) < 100, "{name}: {length_ms}");
        }
    }
}

#[test]
fn a_part_of_a_lossless_image_has_the_samples_of_the_whole() {
    let folder = tempfile::tempdir().expect("a folder");
    let ffmpeg = installed(folder.path());
    let path = folder.path().join("image.wv");
    encode(&path);
    let track = |from_secs: u32, secs: Option<u32>| {
        let flac = ffmpeg.convert_part(&path, Convertible::WavPack, from_secs, secs).expect("FLAC");
        let start = 160 - 75 * from_secs;
        let tags = jam_media::Details::default();
        let mut wav = Vec::new();
        jam_media::write_excerpt(Box::new(flac.into_file()), start, start + 100, &tags, &mut wav)
            .expect("a track");
        wav
    };
    assert!(track(2, Some(2)) == track(0, None));
}

#[test]
fn a_file_cannot_choose_the_demuxer() {
    let folder = tempfile::tempdir().expect("a folder");
    encode(&folder.path().join("other.wav"));
    let path = folder.path().join("song.wv");
    fs::write(&path, "ffconcat version 1.0\nfile other.wav\n").expect("written");
    let refusal =
        installed(folder.path()).convert(&path, Convertible::WavPack).expect_err("not WavPack");
    assert!(refusal.to_string().contains("this WavPack file"), "{refusal}");
}

#[test]
fn a_conversion_that_hangs_is_ended_and_leaves_no_file() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("song.wv");
    assert!(Command::new("mkfifo").arg(&path).status().expect("it runs").success());
    let ffmpeg = Ffmpeg { time_limit: Duration::from_secs(1), ..installed(folder.path()) };
    let refusal = ffmpeg.convert(&path, Convertible::WavPack).expect_err("no input comes");
    assert!(refusal.to_string().contains("more than 1 s"), "{refusal}");
    assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 1);
}
