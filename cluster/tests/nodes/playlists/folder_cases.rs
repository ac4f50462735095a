//! `jam add` on the folder that the web page's tests read too.

use super::stage::{Stage, write_song};

const CASES: &str = include_str!("../../../../proto/shared/files/folder-cases.txt");

#[tokio::test]
async fn a_folder_is_queued_as_the_table_says() {
    let stage = Stage::start(&[]).await;
    let (ann, mut songs) = (stage.person("ann"), Vec::new());
    for line in CASES.lines().filter(|line| !line.starts_with("//")) {
        let (result, path) = line.split_once(' ').expect("a result and a path");
        write_song(&ann.jam.path("Music").join(path), &[("TIT2", path)], 2);
        songs.extend(result.parse::<u32>().map(|_| path));
    }
    ann.all("create Kitchen");
    let added = ann.all("add Music");
    let titles: Vec<_> = added.iter().filter_map(|line| line["title"].as_str()).collect();
    assert_eq!(titles, songs);
}
