//! The daemon's state for display. This module does no I/O.
//!
//! * [`counted`]: the counters;
//! * [`findings`]: problems that no decision depends on;
//! * [`build`]: the typed status; [`problems`]: what is wrong in it; [`status`]: its JSON;
//! * [`open`]: when each problem began; [`shared`]: those that the nodes tell each other;
//! * [`states`]: the state of each group; [`outages`]: when it was not served;
//! * [`protection`]: what prevents split brain;
//! * [`evacuation`]: whether a node can be emptied;
//! * [`hazards`]: the commands that it makes dangerous.

pub mod build;
pub mod counted;
pub mod evacuation;
pub mod findings;
pub mod hazards;
pub mod open;
pub mod outages;
pub mod problems;
pub mod protection;
pub mod shared;
pub mod states;
pub mod status;
