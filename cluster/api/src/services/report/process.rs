//! The standard process metrics, under Prometheus' names for them. They are read from Linux's
//! `/proc`.

use std::path::Path;

use jam_engine::metrics::Page;
use jam_world::Disk;

/// `USER_HZ`, which is 100 on all but a few old architectures.
const TICKS_PER_SEC: f64 = 100.0;
/// The positions of `utime` and `stime` among the fields of `stat` that follow the program's name.
const UTIME_FIELD: usize = 11;
const STIME_FIELD: usize = 12;

/// The kernel's figures for this process. A figure that the kernel does not provide is left out.
#[derive(Debug, Default, PartialEq)]
pub struct Process {
    cpu_secs: Option<f64>,
    resident_kib: Option<f64>,
    virtual_kib: Option<f64>,
    threads: Option<f64>,
    open_fds: Option<f64>,
    max_fds: Option<f64>,
}

impl Process {
    /// Reads the figures. Blocks. A file that can't be read counts as empty, as on systems without
    /// `/proc`.
    pub fn read(disk: &dyn Disk) -> Self {
        let own = Path::new("/proc/self");
        let text = |name| String::from_utf8(disk.read(&own.join(name)).ok()?).ok();
        let stat = text("stat").unwrap_or_default();
        let status = text("status").unwrap_or_default();
        let limits = text("limits").unwrap_or_default();

        let open_fds = disk.list(&own.join("fd")).ok().map(|files| files.len() as f64);
        Self { open_fds, ..Self::parse(&stat, &status, &limits) }
    }

    /// The formats are those of proc(5).
    fn parse(stat: &str, status: &str, limits: &str) -> Self {
        let number = |text: &str, field| text.split_whitespace().nth(field)?.parse::<f64>().ok();
        let named =
            |text: &str, name| number(text.lines().find_map(|line| line.strip_prefix(name))?, 0);

        // The program's name is in parentheses and may contain anything, so the fields are counted
        // from its end.
        let fields = stat.rsplit(')').next().unwrap_or_default();
        let ticks = number(fields, UTIME_FIELD).zip(number(fields, STIME_FIELD));

        Self {
            cpu_secs: ticks.map(|(user, system)| (user + system) / TICKS_PER_SEC),
            resident_kib: named(status, "VmRSS:"),
            virtual_kib: named(status, "VmSize:"),
            threads: named(status, "Threads:"),
            open_fds: None,
            max_fds: named(limits, "Max open files"),
        }
    }

    /// Writes the figures as metrics.
    pub fn write(&self, page: &mut Page) {
        if let Some(secs) = self.cpu_secs {
            page.seconds("process_cpu_seconds_total", "Processor time used.", secs);
        }

        let bytes = |kib: Option<f64>| kib.map(|kib| kib * 1024.0);
        for (name, help, value) in [
            ("process_resident_memory_bytes", "Resident memory.", bytes(self.resident_kib)),
            ("process_virtual_memory_bytes", "Virtual memory.", bytes(self.virtual_kib)),
            ("process_threads", "Threads.", self.threads),
            ("process_open_fds", "Open file descriptors.", self.open_fds),
            ("process_max_fds", "The limit of open file descriptors.", self.max_fds),
        ] {
            if let Some(value) = value {
                page.gauge(name, help, value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_files_are_parsed_and_missing_figures_are_left_out() {
        let stat = "77 (a) b) S 1 77 77 0 -1 4194304 900 0 0 0 150 25 7 7 20 0 9";
        let status = "VmSize:\t  2048 kB\nVmRSS:\t  1024 kB\nThreads:\t9\n";
        let limits = "Max open files            9000                 524288               files\n";
        let expected = Process {
            cpu_secs: Some(1.75),
            resident_kib: Some(1024.0),
            virtual_kib: Some(2048.0),
            threads: Some(9.0),
            open_fds: None,
            max_fds: Some(9000.0),
        };

        assert_eq!(Process::parse(stat, status, limits), expected);
        assert_eq!(Process::parse("", "", ""), Process::default());
    }
}
