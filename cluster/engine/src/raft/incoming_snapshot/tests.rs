use futures_util::stream;
use tonic::Code;

use super::*;

fn parts(bytes: &[&'static [u8]]) -> impl Stream<Item = Result<Part, Status>> + Unpin + use<> {
    let parts: Vec<_> =
        bytes.iter().map(|bytes| Ok(Part::Bytes(Bytes::from_static(bytes)))).collect();
    stream::iter(parts)
}

fn files(folder: &Path) -> usize {
    std::fs::read_dir(folder).map_or(0, Iterator::count)
}

type TestResult = Result<(), Box<dyn std::error::Error>>;

#[tokio::test]
async fn a_transfer_is_bounded_and_leaves_no_file() -> TestResult {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("7.part"), "left by a process that was killed")?;
    let snapshots = IncomingSnapshots::open(&World::real(), folder.path())?;
    assert_eq!(files(folder.path()), 0);

    let whole = snapshots.begin()?.receive(5, parts(&[b"abc", b"de"])).await?;
    assert_eq!(&whole[..], b"abcde");
    let code = |announced, bytes: &[&'static [u8]]| {
        let snapshots = snapshots.clone();
        let parts = parts(bytes);
        async move {
            let received = snapshots.begin()?.receive(announced, parts).await;
            Ok::<_, Status>(received.err().map(|status| status.code()))
        }
    };
    assert_eq!(code(5, &[b"abc"]).await?, Some(Code::InvalidArgument), "cut off");
    assert_eq!(code(2, &[b"abc"]).await?, Some(Code::InvalidArgument), "too long");
    assert_eq!(code(3, &[b"", b"abc"]).await?, Some(Code::InvalidArgument), "an empty part");
    assert_eq!(code(u64::MAX, &[]).await?, Some(Code::ResourceExhausted));
    assert_eq!(files(folder.path()), 0);
    Ok(())
}

#[tokio::test]
async fn concurrent_transfers_are_limited() -> TestResult {
    let folder = tempfile::tempdir()?;
    let snapshots = IncomingSnapshots::open(&World::real(), folder.path())?;
    let first = snapshots.begin()?;
    let second = snapshots.begin()?;
    let refused = snapshots.begin().err().map(|status| status.code());
    assert_eq!(refused, Some(Code::ResourceExhausted));
    drop(first);
    snapshots.begin()?;
    drop(second);
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_slow_transfer_takes_as_long_as_it_needs() -> TestResult {
    let folder = tempfile::tempdir()?;
    let snapshots = IncomingSnapshots::open(&World::real(), folder.path())?;
    let slow = parts(&[&b"a"[..]; 100]).then(|part| async {
        tokio::time::sleep(IDLE_TIMEOUT / 2).await;
        part
    });
    assert_eq!(snapshots.begin()?.receive(100, Box::pin(slow)).await?.len(), 100);
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn an_idle_transfer_times_out() -> TestResult {
    let folder = tempfile::tempdir()?;
    let snapshots = IncomingSnapshots::open(&World::real(), folder.path())?;
    let incoming = snapshots.begin()?;
    let nothing = stream::pending::<Result<Part, Status>>();
    let late = incoming.receive(5, nothing).await.err().map(|status| status.code());
    assert_eq!(late, Some(Code::DeadlineExceeded));
    Ok(())
}

#[test]
fn only_a_snapshot_that_this_build_can_load_passes() {
    let content = |snapshot: ShardSnapshot| check_content(snapshot.encode_to_vec().into());
    assert_eq!(content(Shard::default().to_wire()), Ok(()));
    let newer = ShardSnapshot { level: u32::MAX, ..Default::default() };
    assert!(content(newer).is_err_and(|why| why.contains("newer jamd")));
    let room = jam_proto::wire::v1::RoomSnapshot::default();
    assert!(content(ShardSnapshot { rooms: vec![room], ..Default::default() }).is_err());
    assert!(check_content(Bytes::from_static(b"garbage")).is_err());
}
