//! Clusters on a virtual clock: short named scenarios, long runs, and thousands of random fault schedules.

mod carrier;
mod edits;
mod fitness;
mod forgetting;
mod gate;
mod hb3;
mod idle;
mod isolation;
mod judge;
mod leases;
mod model;
mod moves;
mod node_changes;
mod quorum;
mod regressions;
mod relay;
mod replay;
mod restarts;
mod retries;
mod scale;
mod scenarios;
mod seeds;
mod succession;
mod traces;
mod unheard;
mod upkeep;
