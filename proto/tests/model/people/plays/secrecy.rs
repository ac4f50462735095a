//! Who learns what somebody has heard in a personal room.

use jam_proto::ids::RoomCode;
use jam_proto::level;
use jam_proto::people::Actor::Anonymous;
use jam_proto::rules::{Access, MemberChange, Role, Switch};
use jam_proto::settings::Toggle;

use super::super::steps::admit;
use super::*;

const CAT: u8 = 4;
const PARTY: Command = Command::Configure(Setting::Switch(Switch::Personal, false));
const OPEN: Command = Command::Configure(Setting::Access(Access::Open));
const NONE: [u64; 0] = [];

fn my_music() -> RoomCode {
    RoomCode::from_random(2)
}

fn admit_cat() -> Command {
    Command::Member { person: person(CAT), change: MemberChange::Role(Role::Dj) }
}

fn report_private_plays() -> Op {
    let name = Toggle::ReportPrivatePlays.name().to_owned();
    Op::SetSetting(log::ClusterSetting { name, value: "on".to_owned() })
}

impl Cluster {
    /// Bob's personal room plays five entries of 600 s, from second 100 on. He has reported the
    /// first, and the third is playing.
    fn listening_alone(level: FeatureLevel) -> Self {
        let mut cluster = Self::with_rules();
        cluster.grant(Anonymous, people_change::Kind::Register(admit(CAT, CAT, "Cat", 0)));
        cluster.grant(by(BOB), people_change::Kind::Uploaded(TRACK.to_wire()));
        cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));

        cluster.now_secs = 100;
        cluster.in_my_music(Command::Create { name: "My music".into() });
        cluster.in_my_music(Command::Configure(Setting::Access(Access::Private)));
        cluster.in_my_music(Command::Configure(Setting::Switch(Switch::Personal, true)));
        for _ in 0..5 {
            cluster.in_my_music(ENQUEUE);
        }
        cluster.in_my_music(Command::Play { entry: Some(EntryId(1)) });

        cluster.now_secs = 1_400;
        cluster.reports_minute(1, 110);
        cluster
    }

    #[track_caller]
    fn in_my_music(&mut self, command: Command) {
        assert_eq!(self.send_to(my_music(), BOB, BOB, command), None);
    }

    /// Bob reports that he has heard an entry for a minute.
    fn reports_minute(&mut self, entry: u64, from_secs: i64) {
        let from_ms = from_secs * 1000;
        let until_ms = from_ms + 60_000;
        let spans = vec![HeardSpan { entry, track: TRACK.to_string(), from_ms, until_ms }];
        let now_unix = START_UNIX + self.now_secs;
        let record = log::RecordPlays { room: my_music().to_string(), spans, now_unix };
        self.change_plays(BOB, Kind::Record(record)).expect("it is recorded");
    }

    /// Bob reports the second entry late, and then hears some of the third.
    fn listens_on(&mut self) {
        self.now_secs = 1_500;
        self.reports_minute(2, 710);
        self.reports_minute(3, 1_410);
    }

    fn history_seen_by(&self, who: u8) -> Vec<u64> {
        let shard = &self.shard;
        let room = shard.guest_access().room_seen_by(shard.core(), person(who).id(), &my_music());
        let now = SharedTime::from_millis(self.now_secs * 1000 + 1);
        room.expect("the room").history_at(now).iter().map(|entry| entry.id.0).collect()
    }

    fn entries_seen_by(&self, who: u8) -> Vec<u64> {
        let shard = &self.shard;
        let access = shard.guest_access();
        let seen = access.plays_seen_by(shard.core(), shard.plays(), person(who).id(), &my_music());
        seen.iter().map(|play| play.entry).collect()
    }

    fn report_of(&self, who: u8) -> Vec<Play> {
        let code = my_music();
        let operates = who == OPERATOR;
        let all = self.shard.plays().reported_to(self.shard.view(), &person(who), operates, &code);
        Play::merged(all.iter().map(|listened| listened.play))
    }

    fn entries_reported_to(&self, who: u8) -> Vec<u64> {
        self.report_of(who).iter().map(|play| play.entry).collect()
    }
}

#[test]
fn for_others_the_history_begins_with_the_party_however_the_room_is_opened() {
    for opening in [vec![PARTY, admit_cat()], vec![admit_cat()], vec![OPEN], vec![PARTY, OPEN]] {
        let mut cluster = Cluster::listening_alone(FeatureLevel::PRIVATE);
        for command in opening.clone() {
            cluster.in_my_music(command);
        }
        cluster.listens_on();

        assert_eq!(cluster.history_seen_by(BOB), [1, 2], "{opening:?}");
        assert_eq!(cluster.entries_seen_by(BOB), [1, 2, 3], "{opening:?}");
        assert_eq!(cluster.history_seen_by(CAT), NONE, "{opening:?}");
        assert_eq!(cluster.entries_seen_by(CAT), [3], "{opening:?}");

        let back = Command::Back { entry: Some(EntryId(3)) };
        assert!(cluster.send_to(my_music(), CAT, CAT, back).is_some(), "{opening:?}");
        cluster.now_secs = 2_000;
        assert_eq!(cluster.history_seen_by(CAT), [3], "{opening:?}");
    }
}

#[test]
fn the_owner_of_a_borrowed_speaker_sees_no_history() {
    let mut cluster = Cluster::listening_alone(FeatureLevel::PRIVATE);
    cluster.in_my_music(ENQUEUE);
    assert_eq!(cluster.history_seen_by(BOB), [1, 2]);
    assert_eq!(cluster.history_seen_by(CAT), NONE);
}

#[test]
fn a_new_owner_inherits_only_the_party() {
    let mut cluster = Cluster::listening_alone(FeatureLevel::PRIVATE);
    cluster.in_my_music(PARTY);
    cluster.in_my_music(admit_cat());
    cluster.listens_on();

    cluster.grant(by(BOB), people_change::Kind::Forget(id(BOB)));
    assert_eq!(cluster.history_seen_by(CAT), NONE);
    assert_eq!(cluster.entries_reported_to(CAT), [3]);
    assert_eq!(cluster.set_list(), [(3, 1, 60)]);
}

#[test]
fn the_setting_reports_only_what_is_heard_after_it() -> Result<(), Rejection> {
    let mut cluster = Cluster::listening_alone(FeatureLevel::PRIVATE);
    assert_eq!(cluster.entries_reported_to(OPERATOR), NONE);
    assert!(!cluster.shard.plays().privacy(&person(BOB)).private_plays_reported);

    assert_eq!(level::needed(&report_private_plays()), FeatureLevel::PRIVATE);
    cluster.apply(report_private_plays());
    assert!(cluster.shard.plays().privacy(&person(BOB)).private_plays_reported);
    cluster.listens_on();
    assert_eq!(cluster.entries_reported_to(OPERATOR), [3]);

    cluster.in_my_music(Command::Close);
    cluster.fold(500, Caps::default())?;
    let monthly_count = |who| cluster.report_of(who)[0].listeners;
    assert_eq!([OPERATOR, BOB].map(monthly_count), [1, 3]);
    Ok(())
}

#[test]
fn plays_of_an_earlier_level_are_private_before_and_after_the_upgrade() {
    let mut cluster = Cluster::listening_alone(FeatureLevel::FLOOR);
    assert_eq!(cluster.entries_reported_to(BOB), [1]);
    assert_eq!(cluster.entries_reported_to(OPERATOR), NONE);

    cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::PRIVATE.0 }));
    cluster.in_my_music(PARTY);
    cluster.in_my_music(OPEN);
    cluster.listens_on();
    assert_eq!(cluster.entries_reported_to(OPERATOR), [3]);
}

#[test]
fn private_listening_shapes_no_recommendation_for_others_unless_it_is_shared() {
    let mut cluster = Cluster::listening_alone(FeatureLevel::PRIVATE);
    cluster.in_my_music(PARTY);
    cluster.listens_on();
    let shared = |cluster: &Cluster, among: Option<&RoomCode>| -> Vec<u64> {
        let by_room = cluster.shard.plays().shared_by(cluster.shard.core(), &person(BOB), among);
        by_room.iter().flatten().map(|play| play.entry).collect()
    };
    assert_eq!(shared(&cluster, None), NONE);
    assert_eq!(shared(&cluster, Some(&my_music())), [3]);

    let sharing = PrivacyRequest { listening_now: Some(true), ..Default::default() };
    cluster.change_plays(BOB, Kind::Privacy(sharing)).expect("it is changed");
    assert_eq!(shared(&cluster, None), [1, 2, 3]);
}
