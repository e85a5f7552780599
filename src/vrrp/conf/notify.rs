//! The notification keywords of instances and sync groups.

use super::tree::Statement;
use super::{Command, Complaints};

/// The commands to run on state changes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Notify {
    pub master: Option<Command>,
    pub backup: Option<Command>,
    pub fault: Option<Command>,
    pub stop: Option<Command>,
    pub deleted: Option<Command>,
    /// Whether an instance that a reload removes is reported as DELETED instead of FAULT.
    pub reports_deletion: bool,
    /// `notify`, which receives four additional arguments.
    pub any: Option<Command>,
    /// `notify_master_rx_lower_pri`
    pub lower: Option<Command>,
    pub smtp_alert: Option<bool>,
    /// `notify_priority_changes`
    pub priority_changes: Option<bool>,
}

impl Notify {
    /// Applies the statement if it is a notification keyword, and returns whether it was.
    pub(super) fn read(&mut self, word: &str, s: &Statement, complaints: &mut Complaints) -> bool {
        let place = match word {
            "notify_master" => &mut self.master,
            "notify_backup" => &mut self.backup,
            "notify_fault" => &mut self.fault,
            "notify_stop" => &mut self.stop,
            "notify" => &mut self.any,
            "notify_master_rx_lower_pri" => &mut self.lower,
            "notify_deleted" => {
                self.reports_deletion = true;
                if s.word(0).is_none() {
                    return true;
                }
                &mut self.deleted
            }
            "smtp_alert" => {
                self.smtp_alert = s.switch(complaints);
                return true;
            }
            "notify_priority_changes" => {
                self.priority_changes = s.switch(complaints);
                return true;
            }
            _ => return false,
        };
        match place {
            Some(_) => complaints.warn(&s.place, format!("{word} is already set; ignored")),
            None => *place = s.command(false, complaints),
        }
        true
    }
}
