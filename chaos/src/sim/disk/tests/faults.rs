//! Checks injected faults: I/O errors, full disks, power cuts, corruption and latency.

use super::*;

#[test]
fn all_operations_fail_from_the_chosen_one_on() -> io::Result<()> {
    let machine = machine(1);
    let world = machine.world();
    let file = durable_file(&world, "/data/a", b"one")?;

    machine.disk().fail_at(3);
    file.write_at(b"two", 0)?;
    file.sync_all()?;
    for _ in 0..3 {
        let error = file.write_at(b"x", 0).expect_err("fails");
        assert_eq!(error.raw_os_error(), Some(libc::EIO));
    }
    assert!(world.disk.read(Path::new("/data/a")).is_err());

    machine.disk().heal();
    assert_eq!(world.disk.read(Path::new("/data/a"))?, b"two");
    assert_eq!(machine.disk().tally().of(Event::IoError), 4);
    Ok(())
}

#[test]
fn a_sync_after_a_failed_one_may_succeed_without_writing() -> io::Result<()> {
    let mut lost = 0;
    for seed in 0..SEEDS {
        let machine = machine(seed);
        let file = durable_file(&machine.world(), "/data/a", b"one")?;
        file.write_at(b"two", 0)?;

        machine.disk().fail_at(1);
        assert!(file.sync_data().is_err());
        machine.disk().heal();
        file.sync_data()?;

        let mut read = [0; 3];
        assert_eq!((file.read_at(&mut read, 0)?, &read), (3, b"two"));
        if restart(&machine).disk.read(Path::new("/data/a"))? == b"one" {
            lost += 1;
        }
    }
    assert!((50..150).contains(&lost), "{lost}");
    Ok(())
}

#[test]
fn a_full_disk_writes_what_fits_and_allows_overwriting() -> io::Result<()> {
    let machine = machine(1);
    let world = machine.world();
    let file = durable_file(&world, "/data/a", &[1; 60])?;
    let database = world.disk.database(Path::new("/data/sled"), 0)?;
    database.apply(vec![(vec![0; 10], Some(vec![0; 20]))])?;

    machine.disk().set_capacity(Some(100));
    assert_eq!(world.disk.free_bytes(Path::new("/data"))?, 10);
    let error = database.apply(vec![(vec![1], Some(vec![0; 20]))]).expect_err("no room");
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    let error = file.write_at(&[2; 30], 50).expect_err("no room");
    assert_eq!(error.kind(), io::ErrorKind::StorageFull);
    assert_eq!((file.len()?, machine.disk().used_bytes()), (70, 100));

    file.write_at(&[3; 70], 0)?;
    database.apply(vec![(vec![0; 10], None)])?;
    file.write_at(&[3; 20], 70)?;
    assert_eq!(machine.disk().tally().of(Event::Full), 2);
    Ok(())
}

#[test]
fn a_scheduled_power_cut_tears_one_write_and_fails_all_later_ones() -> io::Result<()> {
    let mut survived = 0;
    let mut torn = 0;
    for seed in 0..SEEDS {
        let machine = machine(seed);
        let world = machine.world();
        let file = durable_file(&world, "/data/a", &[0; 4096])?;

        machine.disk().schedule_power_cut(3);
        file.write_at(&[1; 100], 0)?;
        file.sync_data()?;
        assert!(!machine.disk().is_powered_off());
        assert!(file.write_at(&[2; 4096], 0).is_err());
        assert!(machine.disk().is_powered_off());
        assert!(file.write_at(&[3; 4096], 0).is_err() && file.sync_data().is_err());
        assert!(world.disk.sync_folder(Path::new("/data")).is_err());

        let bytes = restart(&machine).disk.read(Path::new("/data/a"))?;
        let twos = bytes.iter().filter(|byte| **byte == 2).count();
        assert_eq!(bytes.iter().filter(|byte| **byte == 3).count(), 0);
        assert!(twos >= 512 || bytes[..100] == [1; 100], "what was synced stays");
        if twos > 0 {
            survived += 1;
        }
        if twos > 0 && twos < 4096 {
            torn += 1;
        }
    }
    assert!(survived > 60 && torn > 60, "{survived} {torn}");
    Ok(())
}

#[test]
fn a_sync_interrupted_by_a_power_cut_may_have_taken_effect() -> io::Result<()> {
    let mut done = 0;
    for seed in 0..SEEDS {
        let machine = machine(seed);
        let file = durable_file(&machine.world(), "/data/a", b"one")?;
        file.write_at(b"two", 0)?;

        machine.disk().schedule_power_cut(1);
        assert!(file.sync_data().is_err());

        // Without a call to `cut_power`, booting applies the data loss.
        machine.power_up();
        let bytes = machine.world().disk.read(Path::new("/data/a"))?;
        assert!([b"one", b"two"].contains(&bytes.as_slice().try_into().expect("three bytes")));
        if bytes == b"two" {
            done += 1;
        }
    }
    assert!((40..160).contains(&done), "{done}");
    Ok(())
}

#[test]
fn a_disk_cannot_be_read_while_the_power_is_off() -> io::Result<()> {
    let machine = machine(1);
    durable_file(&machine.world(), "/data/a", b"one")?;
    machine.cut_power();
    assert!(machine.world().disk.read(Path::new("/data/a")).is_err());
    machine.power_up();
    assert_eq!(machine.world().disk.read(Path::new("/data/a"))?, b"one");
    Ok(())
}

#[test]
fn a_flipped_byte_is_visible_and_survives_a_restart() -> io::Result<()> {
    let machine = machine(1);
    let world = machine.world();
    durable_file(&world, "/data/a", &[5; 1000])?;
    durable_file(&world, "/data/empty", b"")?;

    let at = machine.disk().flip_byte(Path::new("/data/a")).expect("there is one");
    assert_eq!(machine.disk().flip_byte(Path::new("/data/empty")), None);
    assert_eq!(machine.disk().flip_byte(Path::new("/data/none")), None);

    for world in [world, restart(&machine)] {
        let bytes = machine.world().disk.read(Path::new("/data/a"))?;
        let wrong: Vec<usize> = (0..1000).filter(|at| bytes[*at] != 5).collect();
        assert_eq!(wrong, [at]);
        drop(world);
    }
    Ok(())
}

#[test]
fn a_database_can_be_rolled_back_and_a_disk_wiped() -> io::Result<()> {
    let machine = machine(1);
    let database = machine.world().disk.database(Path::new("/data/sled"), 0)?;
    for batch in 0..10u8 {
        database.apply(vec![(vec![0], Some(vec![batch])), (vec![batch + 1], Some(vec![]))])?;
        database.sync()?;
    }

    machine.kill();
    assert_eq!(machine.disk().set_back_databases(4), 4);
    let world = machine.world();
    let database = world.disk.database(Path::new("/data/sled"), 0)?;
    assert_eq!(database.get(&[0])?, Some(vec![5]));
    assert_eq!(database.range(vec![1]..=vec![99]).count(), 6);

    machine.kill();
    machine.disk().wipe();
    assert_eq!(machine.disk().used_bytes(), 0);
    assert!(machine.world().disk.look(Path::new("/data")).is_err());
    Ok(())
}

#[test]
fn a_healed_disk_keeps_its_latency_and_capacity() -> io::Result<()> {
    let machine = machine(1);
    let file = durable_file(&machine.world(), "/data/a", b"one")?;
    machine.disk().set_pace(Pace { mean_us: 5000, stall_one_in: 0, stall_ms_max: 0 });
    machine.disk().set_capacity(Some(3));
    machine.disk().schedule_power_cut(2);
    machine.disk().fail_at(1);
    assert!(file.len().is_err());

    machine.disk().heal();
    for _ in 0..5 {
        file.write_at(b"two", 0)?;
    }
    assert!(file.write_at(b"three", 0).is_err());
    assert!((0..9).any(|_| machine.disk().state().draw_latency() > Duration::ZERO));
    Ok(())
}

#[test]
fn slow_disks_sometimes_stall_and_short_latencies_accumulate() {
    let machine = machine(1);
    assert_eq!(machine.disk().state().draw_latency(), Duration::ZERO);

    machine.disk().set_pace(Pace { mean_us: 300, stall_one_in: 50, stall_ms_max: 200 });
    let waits: Vec<u128> =
        (0..1000).map(|_| machine.disk().state().draw_latency().as_millis()).collect();
    let (short, long): (Vec<u128>, Vec<u128>) = waits.iter().partition(|wait| **wait < 2);
    assert!((200..400).contains(&short.iter().sum::<u128>()), "{short:?}");
    assert!((8..40).contains(&long.len()) && long.iter().max() > Some(&100), "{long:?}");
}
