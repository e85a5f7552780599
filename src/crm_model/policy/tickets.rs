//! Tickets: resources that run only while this site holds a ticket.

use super::history::State;
use super::input::{Input, LostTicket, ResourceIndex, Right, Role, Ticket};
use super::sets::Set;
use crate::cib::{Cib, Element, words};

fn right(cib: &Cib, name: &str) -> Right {
    let tickets = cib.status().child("tickets").into_iter().flat_map(|t| &t.children);
    let yes = |t: &Element, what: &str| t.get(what).and_then(words::truth).unwrap_or(false);
    match tickets.into_iter().find(|t| t.id() == name) {
        Some(t) if yes(t, "granted") && yes(t, "standby") => Right::Standby,
        Some(t) if yes(t, "granted") => Right::Held,
        _ => Right::Missing,
    }
}

/// Unpacks a ticket constraint, even if the ticket is currently held.
pub(super) fn unpack(constraint: &Element, sets: &[Set<'_>], cib: &Cib, input: &mut Input) {
    let Some(name) = constraint.get("ticket") else { return };
    for (rsc, role) in sets.iter().flat_map(|set| set.members.iter().map(|r| (*r, set.role))) {
        let of_master = role == Some(Role::Master);
        let lost = match constraint.get("loss-policy").map(str::to_ascii_lowercase).as_deref() {
            Some("fence") if input.settings.stonith => LostTicket::Fence,
            // Fencing is disabled, so the best alternative is to stop the resource.
            Some("fence") => LostTicket::Stop,
            Some("freeze") => LostTicket::Freeze,
            Some("demote") => LostTicket::Demote,
            Some("stop") => LostTicket::Stop,
            _ if of_master => LostTicket::Demote,
            _ => LostTicket::Stop,
        };
        input.tickets.push(Ticket {
            id: constraint.id().to_owned(),
            ticket: name.to_owned(),
            rsc,
            role,
            lost,
            right: right(cib, name),
        });
    }
}

/// Whether a primitive currently has the role that needs the ticket.
fn has_role(state: &State, ticket: &Ticket, r: ResourceIndex) -> bool {
    ticket.role.is_none_or(|role| role == state.strongest(r))
}

/// Applies the loss policy to running resources. [`bans`] prevents new starts.
pub(super) fn enforce(input: &mut Input, state: &mut State) {
    for ticket in input.tickets.clone().iter().filter(|t| t.right == Right::Missing) {
        for r in input
            .primitives(ticket.rsc)
            .into_iter()
            .filter(|r| has_role(state, ticket, *r))
            .collect::<Vec<_>>()
        {
            for n in state.running_on(r) {
                match ticket.lost {
                    LostTicket::Fence => {
                        let node = &mut input.nodes[n];
                        if !node.unclean {
                            (node.unclean, node.lost) = (true, "deadman ticket was lost");
                        }
                    }
                    LostTicket::Freeze => {
                        if let Some(here) = state.on.get_mut(&(r, n)) {
                            here.blocked = true;
                        }
                    }
                    LostTicket::Demote | LostTicket::Stop => {}
                }
            }
        }
    }
}

/// Primitives that are banned from all nodes because their ticket is not held.
pub(super) fn bans(input: &Input, state: &State) -> Vec<ResourceIndex> {
    let missing = input.tickets.iter().filter(|t| t.right != Right::Held);
    let all = missing.flat_map(|t| input.primitives(t.rsc).into_iter().map(move |r| (t, r)));
    let banned = all.filter(|(t, r)| {
        let runs = t.right == Right::Missing && !state.running_on(*r).is_empty();
        match t.lost {
            LostTicket::Freeze if runs => false,
            LostTicket::Fence if runs => has_role(state, t, *r),
            LostTicket::Stop => true,
            LostTicket::Demote | LostTicket::Freeze | LostTicket::Fence => t.role != Some(Role::Master),
        }
    });
    banned.map(|(_, r)| r).collect()
}

/// Whether an instance of a master/slave set may be promoted.
pub(super) fn may_promote(input: &Input, clone: ResourceIndex) -> bool {
    let on_it = |rsc: ResourceIndex| rsc == clone || input.clone_of(rsc).is_some_and(|(c, _)| c == clone);
    !input
        .tickets
        .iter()
        .any(|t| t.role == Some(Role::Master) && t.right != Right::Held && on_it(t.rsc))
}
