//! Checks how simulated machines, their processes and their network behave.

mod grpc;

use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use jam_world::{Open, World};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;
use crate::sim::Pace;

/// Steps the simulation until the machine's process has exited.
fn run_to_exit(sim_hosts: &mut SimHosts, machine: &str) {
    while sim_hosts.is_running(machine) {
        sim_hosts.step().expect("goes on");
    }
}

fn run_steps(sim_hosts: &mut SimHosts, count: u32) -> anyhow::Result<()> {
    for _ in 0..count {
        sim_hosts.step()?;
    }
    Ok(())
}

fn sim_hosts(names: &[&str]) -> (SimHosts, Vec<Machine>) {
    let time = Time::new();
    let mut sim_hosts = SimHosts::new(1, (1, 20), &time);
    let machines: Vec<Machine> = names.iter().map(|name| Machine::new(1, name, &time)).collect();
    for machine in &machines {
        sim_hosts.add(machine);
    }
    (sim_hosts, machines)
}

type Outcome = Result<(), Box<dyn std::error::Error>>;

/// Turns fallible work into the main function of a process, which panics on an error.
async fn must_succeed(work: impl Future<Output = Outcome>) {
    work.await.expect("the process succeeds");
}

/// Accepts connections, and answers each byte with that byte plus one.
async fn serve(world: World) -> Outcome {
    let listener = world.net.listen(([192, 168, 7, 7], 7400).into()).await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            while let Ok(byte) = stream.read_u8().await {
                stream.write_u8(byte + 1).await?;
            }
            io::Result::Ok(())
        });
    }
}

async fn ask(world: &World, address: &str, byte: u8) -> io::Result<u8> {
    let mut stream = world.net.dial(address.to_owned()).await?;
    stream.write_u8(byte).await?;
    stream.read_u8().await
}

#[test]
fn machines_reach_each_other_by_name_and_by_address() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["server", "client"]);
    sim_hosts.start("server", must_succeed(serve(machines[0].world())))?;
    let address = format!("{}:7400", sim_hosts.lookup("server"));
    let client = machines[1].clone();

    let client_main = async move {
        let world = client.world();
        assert_eq!(ask(&world, "server:7400", 1).await?, 2);
        assert_eq!(ask(&world, &address, 5).await?, 6);
        assert!(ask(&world, "nobody:7400", 1).await.is_err());
        assert!(ask(&world, "server:7401", 1).await.is_err());
        client.kill();
        assert!(ask(&world, "server:7400", 1).await.is_err(), "this incarnation has ended");
        Ok(())
    };
    sim_hosts.start("client", must_succeed(client_main))?;
    run_to_exit(&mut sim_hosts, "client");
    Ok(())
}

#[test]
fn blocking_work_waits_for_the_disk_and_runs_even_if_nobody_awaits_it() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["n1"]);
    let machine = machines[0].clone();
    machine.disk().set_pace(Pace { mean_us: 20_000, stall_one_in: 0, stall_ms_max: 0 });
    let main = async move {
        let world = machine.world();
        let start = tokio::time::Instant::now();
        for number in 0..50 {
            assert_eq!(world.blocking(move || number + 1).await?, number + 1);
        }
        assert!((500..2000).contains(&start.elapsed().as_millis()), "{:?}", start.elapsed());

        let (sender, receiver) = tokio::sync::oneshot::channel();
        drop(world.blocking(move || sender.send(7).is_ok()));
        assert!(receiver.await.is_err(), "it was never begun");
        let (sender, receiver) = tokio::sync::oneshot::channel();
        drop(world.work.blocking(Box::new(move || {
            // The assertion below notices a lost value.
            let _ = sender.send(7);
        })));
        assert_eq!(receiver.await?, 7);

        let (sender, receiver) = tokio::sync::oneshot::channel();
        let task = async move {
            tokio::time::sleep(Duration::from_millis(5)).await;
            // The assertion below notices a lost value.
            let _ = sender.send(8);
        };
        world.worker("worker", Box::pin(task))?;
        assert_eq!(receiver.await?, 8);
        Ok(())
    };
    sim_hosts.start("n1", must_succeed(main))?;
    run_to_exit(&mut sim_hosts, "n1");
    Ok(())
}

#[test]
fn the_tasks_of_a_process_end_when_its_main_returns() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["server", "client"]);
    let server = machines[0].world();
    sim_hosts.start("server", async move {
        tokio::spawn(must_succeed(serve(server)));
        tokio::time::sleep(Duration::from_millis(200)).await;
    })?;

    let world = machines[1].world();
    let client_main = async move {
        let mut stream = world.net.dial("server:7400".to_owned()).await?;
        stream.write_u8(1).await?;
        assert_eq!(stream.read_u8().await?, 2);
        assert!(stream.read_u8().await.is_err(), "the connection ends with the process");
        assert!(ask(&world, "server:7400", 1).await.is_err(), "nobody is there any more");
        Ok(())
    };
    sim_hosts.start("client", must_succeed(client_main))?;
    run_to_exit(&mut sim_hosts, "client");
    Ok(())
}

#[test]
fn a_paced_task_repeats_can_be_woken_and_ends_with_its_process() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["n1"]);
    let machine = machines[0].clone();
    let main = async move {
        let world = machine.world();
        let turns = Arc::new(AtomicU32::new(0));
        let paced = |wait: Duration| {
            let turns = turns.clone();
            world.paced("turns", move || {
                turns.fetch_add(1, Ordering::Relaxed);
                Some(wait)
            })
        };
        let rest = || tokio::time::sleep(Duration::from_millis(100));

        let often = paced(Duration::from_millis(10))?;
        rest().await;
        assert!((9..=11).contains(&turns.load(Ordering::Relaxed)));
        drop(often);
        rest().await;
        assert!(turns.swap(0, Ordering::Relaxed) <= 11);

        let seldom = paced(Duration::from_secs(3600))?;
        rest().await;
        assert_eq!(turns.load(Ordering::Relaxed), 1);
        seldom.wake();
        rest().await;
        assert_eq!(turns.swap(0, Ordering::Relaxed), 2);

        // A task that never waits does not starve the others.
        let eager = paced(Duration::ZERO)?;
        rest().await;
        assert!((50..=101).contains(&turns.swap(0, Ordering::Relaxed)));

        machine.kill();
        rest().await;
        assert_eq!(turns.load(Ordering::Relaxed), 0, "its process has ended");
        assert!(paced(Duration::ZERO).is_err());
        drop((seldom, eager));
        Ok(())
    };
    sim_hosts.start("n1", must_succeed(main))?;
    run_to_exit(&mut sim_hosts, "n1");
    Ok(())
}

/// Records every 10 ms how far the raw clock, the boottime clock and tokio's clock have advanced,
/// in ms.
async fn sample_clocks(world: World, seen: Rc<RefCell<Vec<[i64; 3]>>>) -> Outcome {
    let raw_start_ns = world.clock.raw_ns();
    let boottime_start_ns = world.clock.boottime_ns();
    let tokio_start = tokio::time::Instant::now();
    loop {
        let raw = (world.clock.raw_ns() - raw_start_ns) / 1_000_000;
        let boottime = (world.clock.boottime_ns() - boottime_start_ns) / 1_000_000;
        seen.borrow_mut().push([raw, boottime, tokio_start.elapsed().as_millis() as i64]);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[test]
fn all_clocks_advance_during_a_stop_but_only_boottime_during_a_suspend() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["n1"]);
    let seen = Rc::new(RefCell::new(Vec::new()));
    sim_hosts.start("n1", must_succeed(sample_clocks(machines[0].world(), seen.clone())))?;
    let last = || *seen.borrow().last().expect("the first sample is taken at once");
    let assert_near = |found: [i64; 3], expected: [i64; 3]| {
        let is_near =
            found.iter().zip(expected).all(|(found, expected)| (found - expected).abs() <= 12);
        assert!(is_near, "{found:?} instead of {expected:?}");
    };

    run_steps(&mut sim_hosts, 1000)?;
    assert_near(last(), [1000; 3]);

    sim_hosts.stop(1, "n1");
    run_steps(&mut sim_hosts, 5000)?;
    assert_near(last(), [1000; 3]);
    sim_hosts.heal(1);
    run_steps(&mut sim_hosts, 20)?;
    assert_near(last(), [6020; 3]);

    sim_hosts.suspend(2, "n1");
    run_steps(&mut sim_hosts, 5000)?;
    assert_near(last(), [6020; 3]);
    sim_hosts.heal(2);
    run_steps(&mut sim_hosts, 20)?;
    assert_near(last(), [6040, 11_040, 6040]);
    Ok(())
}

#[test]
fn a_stopped_process_looks_slow_to_its_peers() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["server", "client"]);
    sim_hosts.start("server", must_succeed(serve(machines[0].world())))?;
    run_steps(&mut sim_hosts, 5)?;
    sim_hosts.stop(1, "server");

    let world = machines[1].world();
    let client_main = async move {
        let start = tokio::time::Instant::now();
        assert_eq!(ask(&world, "server:7400", 1).await?, 2);
        assert!(start.elapsed() >= Duration::from_secs(3), "{:?}", start.elapsed());
        Ok(())
    };
    sim_hosts.start("client", must_succeed(client_main))?;
    run_steps(&mut sim_hosts, 3000)?;
    assert!(sim_hosts.is_running("client"));

    sim_hosts.heal(1);
    run_to_exit(&mut sim_hosts, "client");
    Ok(())
}

/// Records the counter in a file at its start, and then increments and syncs it every 10 ms.
async fn run_counter(world: World, seen: Rc<RefCell<Vec<u8>>>) -> Outcome {
    let path = Path::new("/data/count");
    let file = world.disk.open(path, Open::Make)?;
    world.disk.sync_folder(Path::new("/data"))?;
    let mut byte = [0];
    file.read_at(&mut byte, 0)?;
    seen.borrow_mut().push(byte[0]);

    loop {
        byte[0] += 1;
        if file.write_at(&byte, 0).and_then(|()| file.sync_data()).is_err() {
            // A real process would stop here, too.
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

#[test]
fn synced_data_survives_kills_and_power_cuts() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["n1"]);
    let machine = &machines[0];
    machine.disk().install_folder(Path::new("/data"));
    let seen = Rc::new(RefCell::new(Vec::new()));
    let start = |sim_hosts: &mut SimHosts| {
        sim_hosts.start("n1", must_succeed(run_counter(machine.world(), seen.clone())))
    };

    start(&mut sim_hosts)?;
    run_steps(&mut sim_hosts, 95)?;
    sim_hosts.kill("n1");
    start(&mut sim_hosts)?;
    run_steps(&mut sim_hosts, 95)?;

    sim_hosts.cut_power(1, "n1");
    run_steps(&mut sim_hosts, 50)?;
    machine.power_up();
    start(&mut sim_hosts)?;
    run_steps(&mut sim_hosts, 45)?;

    // The power fails during the write of the third increment from now.
    machine.disk().schedule_power_cut(5);
    run_steps(&mut sim_hosts, 100)?;
    assert!(machine.disk().is_powered_off());
    sim_hosts.cut_power(2, "n1");
    machine.power_up();
    start(&mut sim_hosts)?;
    run_steps(&mut sim_hosts, 5)?;

    let seen = seen.borrow();
    assert_eq!(seen[..3], [0, 10, 20]);
    assert!((27..=28).contains(&seen[3]), "{seen:?}");
    Ok(())
}

#[test]
fn clocks_of_a_machine_follow_the_simulation() -> Outcome {
    let (mut sim_hosts, machines) = sim_hosts(&["n1"]);
    let raw_ppb = machines[0].clocks().raw_ppb();
    let machine = machines[0].clone();
    let main = async move {
        let world = machine.world();
        let start_ns = world.clock.raw_ns();
        let boot = world.clock.boot_id();
        tokio::time::sleep(Duration::from_secs(10)).await;
        let off_ns = world.clock.raw_ns() - start_ns - 10_000_000_000;
        assert!((off_ns - raw_ppb * 10).abs() < 1_000_000, "{off_ns}");
        assert_eq!(world.clock.boot_id(), boot);
        Ok(())
    };
    sim_hosts.start("n1", must_succeed(main))?;
    run_to_exit(&mut sim_hosts, "n1");
    Ok(())
}
