//! Plans the actions that the page requests, and runs them if the plan has not changed since it was displayed.

use super::action::{ACKNOWLEDGE, Action};
use super::board::{Board, Of};
use super::configure::stored::{self, Stored};
use super::configure::{agents, form, groups};
use super::http::Answer;
use super::job::Job;
use super::plan::{self, Plan};
use super::programs::{self, Running};
use super::watcher;
use ha_base::json::{Json, Typed, object};
use ha_base::paths;
use ha_base::status::Status;
use ha_crm::tools::client::Access;
use ha_crm_model::cib::Cib;
use ha_heartbeat::check;
use ha_sys::process;
use std::sync::Arc;

/// A handler for requests that need permission to modify the cluster.
pub type Question = fn(&Actor, &Json) -> Result<Answer, Answer>;

#[derive(Debug)]
pub struct Actor {
    pub board: Arc<Board>,
    pub read_only: bool,
    pub user: String,
}

impl Actor {
    pub fn answer(&self, question: Question, body: &str) -> Answer {
        if self.read_only {
            return Answer::no(403, "hb_gui is in read-only mode");
        }
        if !self.has_crm() && !process::is_root() {
            return Answer::no(403, "only root can change the resources in haresources");
        }
        match Json::parse(body) {
            Ok(request) => question(self, &request).unwrap_or_else(|refusal| refusal),
            Err(_) => Answer::no(400, "invalid JSON"),
        }
    }

    pub fn configuration(&self, _: &Json) -> Result<Answer, Answer> {
        Ok(Answer::json(200, &self.stored()?.to_json()))
    }

    pub fn report(&self, _: &Json) -> Result<Answer, Answer> {
        Ok(Answer {
            status: 200,
            kind: "application/x-tar",
            body: programs::report().map_err(|why| Answer::no(503, &why))?,
        })
    }

    pub fn agent(&self, name: &Json) -> Result<Answer, Answer> {
        understood(agents::described(name.text()))
    }

    pub fn form(&self, text: &Json) -> Result<Answer, Answer> {
        understood(match self.has_crm() {
            true => form::of_text(text.text()),
            false => groups::of_text(text.text()),
        })
    }

    pub fn text(&self, form: &Json) -> Result<Answer, Answer> {
        understood(match self.has_crm() {
            true => form::to_text(form).map(Json::Text),
            false => Ok(Json::Text(groups::to_text(form))),
        })
    }

    /// Returns the predicted effect of a request.
    pub fn plan(&self, request: &Json) -> Result<Answer, Answer> {
        Ok(Answer::json(200, &self.planned(request)?.to_json()))
    }

    /// Starts the action if the current plan matches the digest in the request. Otherwise, returns the new plan and
    /// does nothing.
    pub fn run(&self, request: &Json) -> Result<Answer, Answer> {
        let plan = self.planned(request)?;
        if request.get("plan").text() != plan.digest() || plan.refused.is_some() {
            return Err(Answer::json(409, &plan.to_json()));
        }
        let mut begun = Ok(0);
        let seen = request.get("after").number();
        self.board.commands(|all| begun = all.begin(&plan.job, seen));
        let number = begun.map_err(|why| Answer::no(409, &why))?;
        let (board, user) = (Arc::clone(&self.board), self.user.clone());
        if let Err(e) = std::thread::Builder::new().spawn(move || carry_out(&board, &user, &plan.job)) {
            self.board
                .commands(|all| all.end(false, &format!("cannot run the command: {e}")));
        }
        Ok(Answer::json(202, &object([("number", number.into())])))
    }

    fn has_crm(&self) -> bool {
        watcher::has_crm(&self.board.part(Of::Heartbeat).json)
    }

    fn stored(&self) -> Result<Stored, Answer> {
        match self.has_crm() {
            true => Ok(Stored::crm(cib()?)),
            false => Stored::haresources(self.board.part(Of::Heartbeat).json).map_err(|why| Answer::no(503, &why)),
        }
    }

    fn planned(&self, request: &Json) -> Result<Plan, Answer> {
        let (heartbeat, cluster) = (self.board.part(Of::Heartbeat), self.board.part(Of::Crm));
        if heartbeat.trouble.is_some() || cluster.trouble.is_some() {
            return Err(Answer::no(503, "no actions are available until heartbeat responds"));
        }
        if request.get("do").text() == "configure" {
            return Ok(self.stored()?.plan(request));
        }
        let action = Action::read(request, &heartbeat.json, &cluster.json).map_err(|why| Answer::no(400, &why))?;
        plan_of(&action, &heartbeat.json)
    }
}

fn understood(result: Result<Json, String>) -> Result<Answer, Answer> {
    result
        .map(|json| Answer::json(200, &json))
        .map_err(|why| Answer::no(400, &why))
}

fn cib() -> Result<Cib, Answer> {
    let read = Access::at(watcher::PROGRAM, &paths::state()).cib();
    read.map_err(|e| Answer::no(503, &e.to_string()))
}

fn carry_out(board: &Board, user: &str, job: &Job) {
    watcher::log(user, &job.logged());
    let follow = || {
        let ended = Running::start(job, None).and_then(|r| r.follow(|said| board.commands(|all| all.say(said))));
        ended.map_err(|e| format!("cannot run the command: {e}"))
    };
    let run = || {
        let Some((path, content)) = &job.file else {
            return follow();
        };
        let unwritable = |e| format!("cannot write {}: {e}", path.display());
        let old = stored::replace(path, content).map_err(unwritable)?;
        let ended = follow();
        // A command may also fail after the file has come into force, because a new service does not start.
        if ended != Ok(true) && check::edits::haresources_is_edited() {
            stored::overwrite(path, &old).map_err(unwritable)?;
            board.commands(|all| all.say(&format!("{} has been restored\n", path.display())));
        }
        ended
    };
    let ended = run();
    // Refresh first, so that pages receive the command's completion together with its effects.
    board.ask_again();
    board.commands(|all| match &ended {
        Ok(good) => all.end(*good, ""),
        Err(why) => all.end(false, why),
    });
}

/// Computes the plan from the current state, not from the state last displayed.
fn plan_of(action: &Action, status: &Json) -> Result<Plan, Answer> {
    let job = Job::of(&action.command());
    let status = Status::from_json(status);
    let group = status.groups.iter().find(|group| group.key == action.resource);
    let service = group
        .and_then(|group| group.services.last())
        .unwrap_or(&action.resource);
    let step = match action.kind.name {
        "repair" => (group.and_then(|group| group.resources.last())).map(|last| format!("{last} is restarted")),
        "clear" => Some(format!("{} clears the failures of {service}", action.node)),
        "evacuate" => {
            return Ok(Plan {
                restarts: restarts_of_evacuation(&status, &action.node),
                ..plan::of_standby(job, &status, &action.node)
            });
        }
        "readmit" => Some(format!(
            "{} may run services again, and gets its own back if auto_failback is on",
            action.node
        )),
        "pause" => Some(format!("{service} is no longer checked or repaired")),
        "resume" => Some(format!("{service} is checked again, and is started if it has stopped")),
        ACKNOWLEDGE => Some("the split brain is removed from the problems of all nodes".to_owned()),
        _ => None,
    };
    if let Some(step) = step {
        let steps = vec![step];
        return Ok(Plan {
            job,
            steps,
            ..Plan::default()
        });
    }
    if !action.kind.crm {
        return Ok(match dry_run(&job) {
            Ok(moves) => plan::of_groups(job, &moves),
            Err(why) => Plan::refused(job, &why),
        });
    }
    let mut tried = job.clone();
    let before = cib()?;
    // A restart does not change the configuration, so simulate the stop and then undo it.
    let restart = action.kind.name == "restart";
    if restart {
        "stop".clone_into(&mut tried.words[2]);
    }
    let mut plan = match programs::try_on(&before, &tried) {
        Ok((after, _)) if restart => plan::of_restart(job, &before, &after, ha_sys::wall()),
        Ok((after, _)) => plan::of_crm(job, &before, &after, ha_sys::wall()),
        Err(why) => Plan::refused(job, &why),
    };
    if (restart || action.kind.name == "stop") && plan.steps.is_empty() {
        plan.refused.get_or_insert(format!(
            "nothing would stop, because {service} is unmanaged or is not running"
        ));
    }
    Ok(plan)
}

fn dry_run(job: &Job) -> Result<Json, String> {
    let mut tried = job.clone();
    tried.words.extend(["--dry-run", "--json"].map(str::to_owned));
    Json::parse(&programs::said(&tried, None)?).map_err(|e| format!("cannot read the plan: {e}"))
}

/// Only a move from or to this node has a dry run.
fn restarts_of_evacuation(status: &Status, node: &str) -> Vec<String> {
    let command = match status.members().count() {
        _ if node == status.node => "hb_standby",
        2 => "hb_takeover",
        _ => return Vec::new(),
    };
    dry_run(&Job::of(&[command, "all"])).map_or(Vec::new(), |moves| plan::restarts(&moves))
}
