//! Locking this process in memory, so that it keeps running when a disk hangs.

use nix::errno::Errno;
use nix::sys::resource::{RLIM_INFINITY, Resource, setrlimit};
use std::io;
use std::ops::Range;

/// Locks this process in memory. Future allocations are also locked if RLIMIT_MEMLOCK can be lifted, which must happen
/// before privileges are dropped. With a limit in place, such an allocation could fail and abort the process.
///
/// The executable and libraries are loaded in full, because the disk may be hung when a page is first needed. The
/// exceptions are the unused parts that [`crate::sections`] identifies; see [`end_when_panicking`]. Other memory is
/// locked on first use, which needs no disk access. Locking it in advance would waste most of the daemon's memory on
/// barely used stacks.
pub fn lock_memory() -> io::Result<()> {
    let lifted = setrlimit(Resource::RLIMIT_MEMLOCK, RLIM_INFINITY, RLIM_INFINITY).is_ok();
    let later = if lifted { libc::MCL_FUTURE } else { 0 };
    // Do this first, because locked memory cannot be released.
    give_memory_back();
    let idle = forget_idle();
    // SAFETY: takes no pointer.
    let on_use = unsafe { libc::mlockall(libc::MCL_CURRENT | libc::MCL_ONFAULT | later) } == 0;
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let files = maps.lines().filter_map(file_mapping);
    let mut used = files.flat_map(|file| without(file.memory, &idle));
    if !on_use || maps.is_empty() || !used.all(lock_whole) {
        // SAFETY: takes no pointer.
        Errno::result(unsafe { libc::mlockall(libc::MCL_CURRENT | later) })?;
    }
    if !lifted {
        unlock_stack();
    }
    Ok(())
}

/// A locked stack cannot grow beyond RLIMIT_MEMLOCK once privileges are dropped. The process would get SIGSEGV.
fn unlock_stack() {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let stack = maps.lines().find(|line| line.ends_with(" [stack]"));
    if let Some(stack) = stack.and_then(memory_of) {
        // SAFETY: munlock does not access the pages' contents.
        unsafe { libc::munlock(stack.start as *const libc::c_void, stack.len()) };
    }
}

/// Parses the address range in a line of /proc/PID/maps.
fn memory_of(line: &str) -> Option<Range<usize>> {
    let (from, to) = line.split(' ').next()?.split_once('-')?;
    let number = |text| usize::from_str_radix(text, 16).ok();
    Some(number(from)?..number(to)?)
}

/// Evicts the parts of the executable and its libraries that are no longer needed, and returns their address ranges.
/// They are paged in again if they are accessed.
pub fn forget_idle() -> Vec<Range<usize>> {
    let program = std::fs::read_link("/proc/self/exe").unwrap_or_default();
    let program = program.to_string_lossy();
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap_or_default();
    let mut idle = Vec::new();
    let files: Vec<_> = maps
        .lines()
        .filter_map(file_mapping)
        .filter(|file| !file.is_changed)
        .collect();
    for parts in files.chunk_by(|a, b| a.path == b.path) {
        let sections = match parts[0].path {
            path if path == program => crate::sections::of_program(),
            path => crate::sections::of_library(path),
        };
        for part in parts {
            idle.extend(sections.iter().filter_map(|section| part.pages_of(section)));
        }
    }
    for range in &idle {
        // SAFETY: the range consists of whole pages of a read-only file mapping, which are reloaded on the next access.
        unsafe { libc::madvise(range.start as *mut libc::c_void, range.len(), libc::MADV_DONTNEED) };
    }
    idle
}

/// A file mapping from /proc/PID/maps.
#[derive(Clone, PartialEq, Eq, Debug)]
struct FileMapping<'a> {
    memory: Range<usize>,
    /// The offset of the mapping in the file.
    offset: u64,
    path: &'a str,
    /// Whether the memory may differ from the file.
    is_changed: bool,
}

/// Parses a line of /proc/PID/maps, if it describes a readable file mapping.
fn file_mapping(line: &str) -> Option<FileMapping<'_>> {
    let mut words = line.split_ascii_whitespace().skip(1);
    let permissions = words.next()?;
    let offset = words.next()?;
    let path = line.find('/').map(|at| &line[at..])?;
    permissions.starts_with('r').then_some(FileMapping {
        memory: memory_of(line)?,
        offset: u64::from_str_radix(offset, 16).ok()?,
        path,
        is_changed: permissions.contains('w'),
    })
}

/// The smallest page size. With larger pages, the kernel rejects unaligned ranges, and everything is locked instead.
const PAGE: usize = 4096;

impl FileMapping<'_> {
    /// Returns the address range of the whole pages that lie within `part` of the file.
    fn pages_of(&self, part: &Range<u64>) -> Option<Range<usize>> {
        let here = |at: u64| Some(self.memory.start + usize::try_from(at.checked_sub(self.offset)?).ok()?);
        let (from, to) = (here(part.start)?.next_multiple_of(PAGE), here(part.end)? / PAGE * PAGE);
        (from < to && to <= self.memory.end).then_some(from..to)
    }
}

/// Returns the parts of `range` that are outside `holes`.
fn without(range: Range<usize>, holes: &[Range<usize>]) -> Vec<Range<usize>> {
    let mut left = vec![range];
    for hole in holes {
        let parts = |r: Range<usize>| [r.start..r.end.min(hole.start), r.start.max(hole.end)..r.end];
        left = left.into_iter().flat_map(parts).filter(|r| r.start < r.end).collect();
    }
    left
}

fn lock_whole(range: Range<usize>) -> bool {
    // SAFETY: mlock does not access the pages' contents, and fails if they are no longer mapped.
    unsafe { libc::mlock(range.start as *const libc::c_void, range.len()) == 0 }
}

/// Makes a panic in the main thread exit immediately, like `panic = "abort"` but without a core dump, which could block
/// on a hung disk. Unwinding could also block, because its tables are not locked in memory, and that would delay the
/// supervising process. `tell` logs the panic. A panic in another thread ends only that thread, except in the `dist`
/// profile, which does not unwind.
pub fn end_when_panicking(tell: impl Fn(&str) + Send + Sync + 'static) {
    const EXIT_CODE: libc::c_int = 101;
    let usual = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        usual(info);
        tell(&info.to_string());
        if std::thread::current().name() == Some("main") {
            // SAFETY: `_exit` takes only an integer, and does not return.
            unsafe { libc::_exit(EXIT_CODE) }
        }
    }));
}

/// Makes all threads allocate from one heap. By default each gets its own, whose pages would all be locked.
pub fn use_one_heap() {
    #[cfg(target_env = "gnu")]
    // SAFETY: the call takes only integers.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
    }
}

/// Returns free heap pages to the system. This takes less than a millisecond for a daemon's few megabytes.
pub fn give_memory_back() {
    #[cfg(target_env = "gnu")]
    // SAFETY: the call takes no pointer, and the allocator does its own locking.
    unsafe {
        libc::malloc_trim(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_mappings_are_distinguished_from_stacks_and_unreadable_mappings() {
        let file = |memory, offset, path, is_changed| {
            Some(FileMapping {
                memory,
                offset,
                path,
                is_changed,
            })
        };
        #[rustfmt::skip]
        let table = [
            ("7f10-7f20 r-xp 00001000 fd:01 77                 /usr/lib/libc.so.6", file(0x7f10..0x7f20, 0x1000, "/usr/lib/libc.so.6", false)),
            ("55a0-55b0 rw-p 00000000 fd:01 78  /opt/a b/heartbeat (deleted)",      file(0x55a0..0x55b0, 0, "/opt/a b/heartbeat (deleted)", true)),
            ("7f30-7f40 ---p 00001000 fd:01 77                 /usr/lib/libc.so.6", None),
            ("7ffd-7fff rw-p 00000000 00:00 0                          [stack]",    None),
            ("7fa0-7fb0 rw-p 00000000 00:00 0 ",                                    None),
            ("",                                                                    None),
        ];
        for (line, mapping) in table {
            assert_eq!(file_mapping(line), mapping, "{line}");
        }
    }

    #[test]
    fn a_part_of_a_file_has_the_pages_that_are_wholly_its_own() {
        let mapping = file_mapping("10000-20000 r--p 00003000 fd:01 77 /x").unwrap();
        #[rustfmt::skip]
        let table = [
            // of the file    in memory
            (0x3000..0x4000,  Some(0x10000..0x11000)),
            (0x3001..0x5fff,  Some(0x11000..0x12000)),
            (0x3001..0x4fff,  None),
            (0x2000..0x5000,  None),
            (0x3000..0x13000, Some(0x10000..0x20000)),
            (0x3000..0x14000, None),
            (0x4000..0x4000,  None),
        ];
        for (part, pages) in table {
            assert_eq!(mapping.pages_of(&part), pages, "{part:x?}");
        }
    }

    #[test]
    fn holes_are_omitted() {
        #[rustfmt::skip]
        let table = [
            (vec![],                     vec![(10, 20)]),
            (vec![(0, 10), (20, 30)],    vec![(10, 20)]),
            (vec![(12, 14), (16, 17)],   vec![(10, 12), (14, 16), (17, 20)]),
            (vec![(5, 12), (18, 25)],    vec![(12, 18)]),
            (vec![(10, 20)],             vec![]),
            (vec![(15, 15)],             vec![(10, 15), (15, 20)]),
        ];
        for (holes, left) in table {
            let ranges: Vec<Range<usize>> = holes.iter().map(|(a, b)| *a..*b).collect();
            let found: Vec<(usize, usize)> = without(10..20, &ranges).iter().map(|r| (r.start, r.end)).collect();
            assert_eq!(found, left, "{holes:?}");
        }
    }
}
