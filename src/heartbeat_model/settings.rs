//! The state machine's initial settings.

use crate::groups::inheritance::Inheritance;
use crate::messaging::quorum::Inherited;
use ha_base::auth::Keyring;
use ha_base::ids::{Generation, NodeName};
use ha_conf::hostcache::Remembered;
use ha_conf::{HaCf, Haresources};

/// Everything a daemon is started with.
#[derive(Clone, Debug)]
pub struct Settings {
    pub me: NodeName,
    pub uuid: [u8; 16],
    pub generation: Generation,
    pub cf: HaCf,
    pub haresources: Haresources,
    pub keys: Keyring,
    /// The seed for the random delays. The same seed gives the same trace.
    pub seed: u64,
    /// An earlier core of this daemon has died.
    pub is_replacement: bool,
    /// The groups of that core, or of a daemon that was killed.
    pub groups: Inheritance,
    /// hostcache, delhostcache and hb_peers.
    pub remembered: Remembered,
    pub quorum: Inherited,
}
