//! Builds correct histories, corrupts them, and checks the verdict.

use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ClockEpoch, PauseUnheard};

use super::super::story::{ROOM, Story, TRACK, reply_answer};
use super::*;
use crate::history::{Answer, Request, What};

fn verdict(story: &Story) -> Verdict {
    check(&story.history, &Replay::of(&story.history))
}

fn enqueue() -> Command {
    Command::Enqueue { track: TRACK, next: false, title: String::new() }
}

fn ask_to_read(story: &mut Story, client: &str) -> u64 {
    story.ask(client, Request::Read { room: ROOM.to_owned() })
}

#[test]
fn overlapping_commands_and_reads_hold() {
    let mut story = Story::begin();
    story.read("cat");
    let a = story.next("ann", enqueue());
    let b = story.next("bob", enqueue());
    let asked = [story.send("ann", &a), story.send("bob", &b)];
    let read = ask_to_read(&mut story, "cat");

    let second = story.commit_command(&b);
    let seen = story.room();
    let first = story.commit_command(&a);

    story.answer(asked[0], reply_answer(&first));
    story.answer(read, seen);
    story.answer(asked[1], reply_answer(&second));
    story.read("cat");
    verdict(&story).assert_held();
}

#[test]
fn song_ends_and_cluster_events_hold() {
    let mut story = Story::begin();
    story.enqueue("ann");
    story.enqueue("ann");
    story.play("bob");
    story.read("cat");

    // The first song ends by itself, so there is something to go back to.
    story.wait_ms(200_000);
    story.submit("ann", Command::Back { entry: Some(EntryId(2)) });

    let floor = story.shared();
    let bump = ClockEpoch { epoch: 2, term: 1, node: 1, floor, since: floor, ..Default::default() };
    story.commit(vec![Op::ClockEpoch(bump)]);
    story.read("cat");

    story.commit(vec![Op::PauseUnheard(PauseUnheard { room: ROOM.to_owned(), revision: 6 })]);
    story.read("cat");

    story.submit("ann", Command::Pause { entry: Some(EntryId(1)) });
    story.submit("ann", Command::Skip { entry: EntryId(77) });
    story.submit("bob", Command::Rename { name: "Saturday".to_owned() });
    story.read("dan");
    verdict(&story).assert_held();
}

#[test]
fn a_read_that_misses_a_cluster_event_is_a_violation() {
    let mut story = Story::begin();
    story.enqueue("ann");
    story.play("bob");
    let old = story.room();
    story.commit(vec![Op::PauseUnheard(PauseUnheard { room: ROOM.to_owned(), revision: 3 })]);
    story.read("cat");
    let op = ask_to_read(&mut story, "dan");
    story.answer(op, old);
    verdict(&story).assert_broken("no order explains dan's read at revision 3");
}

#[test]
fn a_stale_read_is_a_violation() {
    let mut story = Story::begin();
    let old = story.room();
    story.enqueue("ann");
    let op = ask_to_read(&mut story, "cat");
    story.answer(op, old);
    verdict(&story).assert_broken("no order explains cat's read at revision 1");
}

#[test]
fn a_read_that_misses_an_existing_room_is_a_violation() {
    let mut story = Story::begin();
    let op = ask_to_read(&mut story, "cat");
    story.answer(op, Answer::NoRoom);
    verdict(&story).assert_broken("no order explains cat's read at revision 0");
}

#[test]
fn a_read_of_a_state_that_never_existed_is_a_violation() {
    let mut story = Story::begin();
    let mut other = story.clone();
    other.submit("ann", Command::Rename { name: "Saturday".to_owned() });
    story.enqueue("ann");
    let op = ask_to_read(&mut story, "cat");
    story.answer(op, other.room());
    verdict(&story).assert_broken("no order explains cat's read at revision 2");
}

#[test]
fn a_lost_update_is_a_violation() {
    let mut story = Story::begin();
    // Two nodes both lead, and each applies a command to the same revision of the room.
    let a = story.next("ann", enqueue());
    let b = story.next("bob", enqueue());
    let first = story.send("ann", &a);
    let second = story.send("bob", &b);
    let mut other = story.clone();
    let reply = story.commit_command(&a);
    story.answer(first, reply_answer(&reply));
    story.answer(second, reply_answer(&other.commit_command(&b)));
    verdict(&story).assert_broken("in ABCD-EFGH-JKMN, no order explains command");
}

#[test]
fn a_lost_acknowledged_command_is_a_violation() {
    let mut story = Story::begin();
    story.enqueue("ann");
    story.forget_last();
    for node in 1..=3 {
        story.restart(node);
    }
    story.read("cat");
    verdict(&story).assert_broken("no order explains cat's read at revision 1");
}

#[test]
fn an_order_that_contradicts_real_time_is_a_violation() {
    let mut story = Story::begin();
    let a = story.next("ann", enqueue());
    let b = story.next("bob", enqueue());

    // Ann gets her reply at once, although her command is committed after Bob's, which he has not
    // sent yet.
    let op = story.send("ann", &a);
    let mut early = story.clone();
    early.commit_command(&b);
    let reply = early.commit_command(&a);
    story.answer(op, reply_answer(&reply));

    let op = story.send("bob", &b);
    let reply = story.commit_command(&b);
    story.commit_command(&a);
    story.answer(op, reply_answer(&reply));
    verdict(&story).assert_broken("done, revision 3, entry 2): 1 of 3 operations fit");
}

#[test]
fn a_reply_that_the_room_would_not_give_is_a_violation() {
    let mut story = Story::begin();
    let command = story.next("ann", enqueue());
    let op = story.send("ann", &command);
    let mut reply = story.commit_command(&command);
    reply.entry = Some(EntryId(9));
    story.answer(op, reply_answer(&reply));
    verdict(&story).assert_broken("(done, revision 2, entry 9)");

    // Nor may a command take effect before the previous one.
    let mut story = Story::begin();
    let command = story.next("ann", enqueue());
    let op = story.send("ann", &command);
    let mut reply = story.commit_command(&command);
    reply.effective_at.0 = 0;
    story.answer(op, reply_answer(&reply));
    verdict(&story).assert_broken("(done, revision 2, entry 1)");
}

#[test]
fn attempts_of_one_command_are_one_operation() {
    let mut story = Story::begin();
    // The reply is lost, other clients see the effect, and then the retry is answered.
    let command = story.next("ann", enqueue());
    let op = story.send("ann", &command);
    let reply = story.commit_command(&command);

    story.answer(op, Answer::Unknown);
    story.read("cat");
    story.enqueue("bob");

    let again = story.send("ann", &command);
    story.commit_command(&command);
    story.answer(again, reply_answer(&reply));
    verdict(&story).assert_held();

    // A further retry gets a different reply.
    let again = story.send("ann", &command);
    let mut other = reply.clone();
    other.revision.0 += 1;
    story.answer(again, reply_answer(&other));
    verdict(&story)
        .assert_broken("got two replies: done, revision 2, entry 1; and: done, revision 3");
}

#[test]
fn a_refused_command_may_be_retried() {
    let mut story = Story::begin();
    let command = story.next("ann", enqueue());
    let op = story.send("ann", &command);
    story.answer(op, Answer::Refused { code: "no_quorum".to_owned() });
    story.read("cat");
    let op = story.send("ann", &command);
    let reply = story.commit_command(&command);
    story.answer(op, reply_answer(&reply));
    verdict(&story).assert_held();
}

#[test]
fn an_unanswered_command_outside_the_log_is_never_visible() {
    let mut story = Story::begin();
    let command = story.next("ann", enqueue());
    story.send("ann", &command);
    story.read("cat");
    story.enqueue("bob");
    story.read("cat");
    verdict(&story).assert_held();

    // The command is not in the log, so no read may see its effect.
    let mut other = story.clone();
    other.commit_command(&command);
    let op = ask_to_read(&mut story, "dan");
    story.answer(op, other.room());
    verdict(&story).assert_broken("no order explains dan's read at revision 3");
}

#[test]
fn an_unanswered_command_in_the_log_stays_visible_once_seen() {
    let mut story = Story::begin();
    let before = story.room();
    let command = story.next("ann", enqueue());
    let op = story.send("ann", &command);
    story.commit_command(&command);

    // Nobody has seen it yet, so it may not have happened.
    let read = ask_to_read(&mut story, "cat");
    story.answer(read, before.clone());
    story.answer(op, Answer::Unknown);
    story.read("cat");
    story.enqueue("ann");
    verdict(&story).assert_held();

    // Now a read has seen it, so a later read must see it too.
    let read = ask_to_read(&mut story, "dan");
    story.answer(read, before);
    verdict(&story).assert_broken("no order explains dan's read at revision 1");
}

#[test]
fn a_search_over_its_budget_is_inconclusive() {
    let mut story = Story::begin();
    for _ in 0..8 {
        story.enqueue("ann");
        story.read("cat");
    }
    let replay = Replay::of(&story.history);
    check_within(10, &story.history, &replay)
        .assert_open("no order of the 17 operations in ABCD-EFGH-JKMN was found within 10 steps");
    check_within(18, &story.history, &replay).assert_held();
}

#[test]
fn a_hole_in_the_log_is_inconclusive() {
    let mut story = Story::begin();
    story.enqueue("ann");
    story.enqueue("ann");
    let hole = story.index - 1;
    story
        .history
        .records
        .retain(|record| !matches!(record.what, What::Applied { index, .. } if index == hole));
    verdict(&story).assert_open("no node's record holds the log from");
}

#[test]
fn a_history_without_answers_is_inconclusive() {
    let mut story = Story::begin();
    story.history.records.retain(|record| !matches!(record.what, What::Answered { .. }));
    verdict(&story).assert_open("no command and no read was answered");
}
