//! Lists and titles of radio stations, of any bytes.
#![no_main]

use jam_files::stations;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    stations::is_list("", bytes);
    assert!(!stations::readable(&String::from_utf8_lossy(bytes)).contains(char::is_control));
    let Ok(list) = stations::parse(bytes) else { return };
    assert!(!list.stations.is_empty());
    for station in list.stations {
        assert!(!station.name.contains(char::is_control) && !station.addresses.is_empty());
        for address in station.addresses {
            assert!(address.starts_with("http") && !address.contains(char::is_control));
        }
    }
});
