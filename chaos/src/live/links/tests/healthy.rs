use super::*;

#[tokio::test]
async fn bytes_pass_both_ways_and_are_counted() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    assert_passes(&mut dialler, &mut target).await;
    send(&mut target, b"an answer").await;
    assert_eq!(receive(&mut dialler, 9).await, b"an answer");
    let passed = |passed| Bytes { passed, swallowed: 0, held: 0 };
    fixture.until(|tally| (tally.there, tally.back) == (passed(10), passed(9))).await;
    assert_eq!((fixture.link.tally().accepted, fixture.link.tally().open), (1, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_transfers_in_both_directions_at_once_arrive_unchanged() {
    let fixture = Fixture::new().await;
    let (dialler, target) = fixture.connect().await;
    let upload = pattern(20_000_000);
    let download = pattern(15_000_000);
    let (mut from_dialler, mut to_dialler) = dialler.into_split();
    let (mut from_target, mut to_target) = target.into_split();
    let mut got_upload = vec![0; upload.len()];
    let mut got_download = vec![0; download.len()];

    soon(async {
        tokio::try_join!(
            to_dialler.write_all(&upload),
            to_target.write_all(&download),
            async { from_target.read_exact(&mut got_upload).await.map(drop) },
            async { from_dialler.read_exact(&mut got_download).await.map(drop) },
        )
    })
    .await
    .expect("all passes");
    assert!(got_upload == upload && got_download == download);
}

#[tokio::test]
async fn a_stalled_reader_causes_backpressure_and_loses_nothing() {
    let fixture = Fixture::new().await;
    let (dialler, mut target) = fixture.connect().await;

    // Write until all buffers along the path are most probably full.
    let mut sent = 0;
    let block = pattern(1 << 16);
    while timeout(Duration::from_millis(200), dialler.writable()).await.is_ok() {
        sent += dialler.try_write(&block[sent % block.len()..]).unwrap_or(0);
    }
    drop(dialler);

    let (received, end) = read_rest(&mut target).await;
    end.expect("a clean end");
    assert_eq!(received.len(), sent);
    assert!(received.iter().enumerate().all(|(i, byte)| *byte == block[i % block.len()]));
}

#[tokio::test]
async fn connections_are_independent() {
    let fixture = Fixture::new().await;
    let mut connections = Vec::new();
    for _ in 0..20 {
        connections.push(fixture.connect().await);
    }

    for (i, (dialler, _)) in connections.iter_mut().enumerate() {
        send(dialler, &[i as u8]).await;
    }
    for (i, (_, target)) in connections.iter_mut().enumerate() {
        assert_eq!(receive(target, 1).await, [i as u8]);
    }

    connections.truncate(5);
    fixture.until(|tally| tally.open == 5).await;
    assert_eq!((fixture.link.tally().accepted, fixture.link.tally().reset), (20, 0));
}
