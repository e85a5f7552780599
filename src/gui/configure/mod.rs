//! The configuration as forms and as text. The page has no parser: it sends one of the two and gets the other.
//!
//! * [`form`], [`objects`]: an object of the resource manager as a form; what a text changes among them (pure);
//! * [`groups`]: both for haresources (pure);
//! * [`agents`]: what the agents of this node say of themselves;
//! * [`stored`]: reading the CIB and haresources, and trying a change on a copy.

pub mod agents;
pub mod form;
pub mod groups;
pub mod objects;
pub mod stored;
