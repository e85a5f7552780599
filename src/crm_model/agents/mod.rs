//! Resource agent conventions: the meaning of class, provider and type, and how each class is invoked.
//!
//! * [`metadata`]: agent meta-data, and defaults for classes that provide none;
//! * [`operation`]: operation requests and results;
//! * [`protocol`]: their encoding as messages between crmd and lrmd;
//! * [`address`]: the virtual IP that an agent adds;
//! * [`environment`]: the arguments and environment of a call;
//! * [`status`]: the meaning of exit codes and output, by class and operation;
//! * [`executor`]: scheduling and reporting of one-shot and recurring operations.
//!
//! Pure. May use `cib`, `msg`, `ids` and `time`. `ha_crm::lrmd` runs the agents.

pub mod address;
pub mod environment;
pub mod executor;
pub mod metadata;
pub mod operation;
pub mod protocol;
pub mod status;

pub use metadata::MetaData;
pub use operation::{Finished, Known, LrmOrder, Status};
