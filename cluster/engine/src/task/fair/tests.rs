use proptest::prelude::*;

use super::*;

fn client(origin: u8, session: u8) -> Sender {
    Sender::Client(Origin([origin; 8]), SessionId([session; 16]))
}

/// A queued item that remembers who pushed it, and as which number.
struct Pushed {
    origin: u8,
    session: u8,
    number: usize,
}

fn take<T>(queue: &mut FairQueue<T>, most: usize, now: Instant) -> Vec<T> {
    let mut count = 0;
    let fits = |_: &T| {
        count += 1;
        count <= most
    };
    queue.take(fits, now)
}

#[test]
fn a_client_behind_hundreds_of_items_is_in_the_next_batch() {
    let mut queue = FairQueue::new(64);
    let now = Instant::now();
    for number in 0..400 {
        queue.push(client(1, number as u8 % 40), "one of many", now);
    }
    queue.push(client(2, 1), "from elsewhere", now);
    queue.push(client(1, 200), "from the same place", now);
    queue.push(Sender::Nodes, "the nodes' own", now);
    let batch = take(&mut queue, 1024, now);
    assert_eq!(batch.len(), 66, "64, the one from elsewhere, and the nodes' own");
    assert!(batch[..3].contains(&"from elsewhere") && batch[..3].contains(&"the nodes' own"));
    assert!(batch.contains(&"from the same place"), "each session has its turn");
}

#[test]
fn a_lone_origin_has_no_quota() {
    let mut queue = FairQueue::new(64);
    let now = Instant::now();
    let fill = |queue: &mut FairQueue<u32>, at| {
        for number in 0..400 {
            queue.push(client(1, 1), number, at);
            queue.push(Sender::Nodes, number, at);
        }
    };
    fill(&mut queue, now);
    assert_eq!(take(&mut queue, 1024, now).len(), 800);
    assert_eq!(queue.wait(now), None);
    queue.push(client(2, 1), 0, now);
    assert_eq!(take(&mut queue, 1024, now), [0]);
    fill(&mut queue, now + ACTIVE_FOR / 2);
    assert_eq!(take(&mut queue, 1024, now + ACTIVE_FOR / 2).len(), 464, "another one was here");
    assert_eq!(take(&mut queue, 1024, now + ACTIVE_FOR).len(), 336, "and has gone");
}

#[test]
fn an_origin_has_a_quota_while_others_are_active() {
    let mut queue = FairQueue::new(3);
    let now = Instant::now();
    assert_eq!(queue.wait(now), None);
    (0..9).for_each(|number| queue.push(client(1, number), number, now));
    queue.push(client(2, 1), 100, now);
    assert_eq!(queue.wait(now), Some(Duration::ZERO));
    assert_eq!(take(&mut queue, 2, now), [0, 100]);
    assert_eq!(take(&mut queue, 9, now + QUOTA_WINDOW / 2), [1, 2]);
    assert_eq!(queue.wait(now + QUOTA_WINDOW / 2), Some(QUOTA_WINDOW / 2));
    assert!(take(&mut queue, 9, now + QUOTA_WINDOW / 2).is_empty());
    queue.push(client(2, 1), 101, now + QUOTA_WINDOW / 2);
    assert_eq!(
        queue.wait(now + QUOTA_WINDOW / 2),
        Some(Duration::ZERO),
        "the other one waits for nobody"
    );
    assert_eq!(take(&mut queue, 9, now + QUOTA_WINDOW / 2), [101]);
    assert_eq!(take(&mut queue, 9, now + QUOTA_WINDOW), [3, 4, 5]);
}

#[test]
fn what_does_not_fit_comes_next() {
    let mut queue = FairQueue::new(9);
    let now = Instant::now();
    (0..5).for_each(|number| queue.push(client(1, 1), number, now));
    assert_eq!(take(&mut queue, 0, now), [0], "one in any case");
    assert_eq!(take(&mut queue, 3, now), [1, 2, 3]);
    assert_eq!(take(&mut queue, 3, now), [4]);
    assert!(take(&mut queue, 3, now).is_empty());
}

proptest! {
    /// Checks the basic rules: every item comes out once, a session's items stay in order, and no
    /// waiting origin is passed over while another one has two turns.
    #[test]
    fn everything_comes_once_and_in_turns(
        pushes in prop::collection::vec((0_u8..4, 0_u8..3), 0..200),
        batches in prop::collection::vec(1_usize..20, 1..40),
        quota in 1_usize..8,
    ) {
        let mut queue = FairQueue::new(quota);
        let mut now = Instant::now();
        for (number, &(origin, session)) in pushes.iter().enumerate() {
            queue.push(client(origin, session), Pushed { origin, session, number }, now);
        }
        let pushed_by = |origin: u8| pushes.iter().filter(|(from, _)| *from == origin).count();
        let count = |items: &[Pushed], origin: u8| items.iter().filter(|it| it.origin == origin).count();
        let mut taken: Vec<Pushed> = Vec::new();
        for most in batches.into_iter().cycle() {
            let waiting: Vec<u8> = (0..4).filter(|&origin| pushed_by(origin) > count(&taken, origin)).collect();
            let batch = take(&mut queue, most, now);
            now += QUOTA_WINDOW;
            if batch.is_empty() {
                break;
            }
            if let Some(most) = waiting.iter().map(|&origin| count(&batch, origin)).max() {
                for &origin in &waiting {
                    let left = pushed_by(origin) - count(&taken, origin);
                    prop_assert!(count(&batch, origin) + 1 >= most.min(left), "{origin} was passed over");
                }
            }
            taken.extend(batch);
        }
        prop_assert_eq!(queue.wait(now), None);
        prop_assert_eq!(taken.len(), pushes.len());
        for sender in pushes {
            let numbers: Vec<usize> =
                taken.iter().filter(|it| (it.origin, it.session) == sender).map(|it| it.number).collect();
            prop_assert!(numbers.is_sorted(), "a session's commands keep their order");
        }
    }
}
