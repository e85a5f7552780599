//! Opens media for the core, each in a separate thread, so that a slow name server does not delay scripts and signals.

use super::PAUSE;
use super::children::Children;
use crate::media;
use crate::process::link::ToCore;
use ha_base::ids::MediumId;
use ha_base::record::Record;
use ha_conf::MediumSpec;
use ha_sys::pair::End;
use ha_sys::poll::{Want, wait};

/// The stack is small, because it is locked into memory like everything else.
const STACK: usize = 256 * 1024;

pub(super) fn open(medium: MediumId, spec: MediumSpec, children: &mut Children) {
    let Some(link) = children.link_to_core() else { return };
    let what = spec.whole();
    let opener = std::thread::Builder::new().name("opener".to_owned()).stack_size(STACK);
    if let Err(e) = opener.spawn(move || open_and_tell(medium, &spec, link)) {
        let why = format!("cannot start a thread to open it: {e}");
        children.tell_core(&ToCore::NotOpened { medium, what, why });
    }
}

fn open_and_tell(medium: MediumId, spec: &MediumSpec, mut link: End) {
    let what = spec.whole();
    let (said, fd) = match media::open(spec) {
        Ok(media::Opened { fd, to }) => (ToCore::Opened { medium, what, to }, Some(fd)),
        Err(e) => (
            ToCore::NotOpened {
                medium,
                what,
                why: e.to_string(),
            },
            None,
        ),
    };
    link.send(said.encode(), fd);
    while link.wants_write() {
        if wait(
            &[Want {
                fd: link.fd(),
                write: true,
            }],
            ha_sys::now() + PAUSE,
        )
        .is_err()
        {
            return;
        }
        link.flush();
    }
}
