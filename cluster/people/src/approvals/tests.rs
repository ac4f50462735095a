use super::*;
use jam_proto::error_code::ErrorCode;

const OFFER: &str = "00112233445566778899aabbccddeeff";

struct Leader {
    table: Table,
    now: Instant,
}

impl Leader {
    fn new() -> Self {
        let table = Table { code_key: Some([7; 32]), ..Table::default() };
        Self { table, now: Instant::now() }
    }

    fn ask(&mut self, person: &str, key: &str, kind: Kind) -> Result<Approval, ApiError> {
        let step = ApprovalStep { key: key.into(), person: person.into(), kind: Some(kind) };
        self.table.step(step, self.now)
    }

    fn poll(&mut self, name: &str, offer: &str) -> Result<Approval, ApiError> {
        let refresh = name.as_bytes().to_vec().into();
        self.ask(
            "",
            offer,
            Kind::Poll(Applicant { refresh, name: name.into(), ..Default::default() }),
        )
    }
}

#[test]
fn waiting_devices_take_no_memory_and_get_codes_that_parse() -> Result<(), ApiError> {
    let mut leader = Leader::new();
    for number in 0..1000 {
        let code = leader.poll(&number.to_string(), "")?.code;
        assert_eq!(parse_code(&code.to_lowercase().replace('-', " "))?, code);
        for wrong in ["", "A", "0", "é", "BB"] {
            assert!(parse_code(&format!("{wrong}{}", &code[1..])).is_err(), "{wrong} in {code}");
        }
    }
    assert!(leader.table.entries.is_empty());
    Ok(())
}

#[test]
fn a_typed_code_connects_only_its_device_and_its_approver() -> Result<(), ApiError> {
    let mut leader = Leader::new();
    let code = leader.poll("tv", "")?.code;
    assert_eq!(leader.ask("ann", &code, Kind::Open(true))?.applicant, None);
    assert_eq!(leader.poll("onlooker", &code), Err(code_expired()));
    assert_eq!(leader.poll("tv", "")?.person, "ann");

    for kind in [Kind::Open(true), Kind::Decline(true), Kind::SendWall("/other".into())] {
        assert_eq!(leader.ask("bob", &code, kind), Err(code_expired()));
    }

    leader.ask("ann", &code, Kind::SendWall("/wall".into()))?;
    assert_eq!([leader.poll("tv", "")?.wall, leader.poll("onlooker", "")?.wall], ["/wall", ""]);
    Ok(())
}

#[test]
fn a_qr_code_serves_one_device_until_it_is_declined_or_expires() -> Result<(), ApiError> {
    let mut leader = Leader::new();
    leader.ask("ann", OFFER, Kind::Open(true))?;
    leader.now += LIFETIME;
    assert_eq!(leader.poll("phone", OFFER), Err(code_expired()));

    leader.ask("ann", OFFER, Kind::Open(true))?;
    assert_eq!(leader.poll("phone", OFFER)?, leader.ask("ann", OFFER, Kind::Show(true))?);
    assert_eq!(leader.poll("onlooker", OFFER), Err(code_expired()));

    leader.ask("ann", OFFER, Kind::Decline(true))?;
    assert_eq!(
        leader.poll("phone", OFFER).map_err(|error| error.code()),
        Err(ErrorCode::Forbidden)
    );
    assert_eq!(leader.ask("ann", OFFER, Kind::Show(true)), Err(code_expired()));
    Ok(())
}

#[test]
fn an_account_displaces_only_its_own_entries() -> Result<(), ApiError> {
    let mut leader = Leader::new();
    leader.ask("ann", OFFER, Kind::Open(true))?;
    for number in 0..100 {
        leader.ask("bob", &format!("{number:032x}"), Kind::Open(true))?;
    }

    assert_eq!(leader.table.entries.len(), 1 + ENTRIES_MAX);
    assert_eq!(leader.poll("phone", OFFER)?.person, "ann");
    Ok(())
}
