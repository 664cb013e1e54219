//! Performs the core's outputs.

use executor::{Finish, Operation};
use pacemaker_core::{Group, Input, Output};

use runner::command::stamp;

use crate::cib_server::FIRST_CONN;
use crate::daemon::{Daemon, EXIT_FAULT};
use crate::store::saved_state;
use crate::{EXIT_FATAL, alerts, sbd};

/// How long an exiting node waits for its last messages to be sent, in ms.
const LEAVE_GRACE_MS: u64 = 300;

impl Daemon {
    pub(crate) fn carry_out(&mut self, output: Output) {
        match output {
            Output::Log(line) => self.log.line(line.daemon, line.level, &line.text),
            Output::Answer(answer) if answer.conn >= FIRST_CONN => {
                self.cib_server.links.send(answer.conn - FIRST_CONN, answer.text)
            }
            Output::Answer(answer) => self.endpoints.answer(answer),
            Output::Send { group, to, text } => self.send(group, to.as_deref(), text),
            Output::Run { call_id, operation } => self.run_agent(call_id, operation),
            Output::Kill { call_id } => self.runner.kill(call_id),
            Output::Announce(addresses) => agents::ipaddr2::reclaim(&addresses),
            Output::StatAgent(agent) => {
                let stamp = stamp(&agent);
                self.handle_input(Input::AgentFile { agent, stamp });
            }
            Output::Remember { resource, start } => self.saved.save_start(&resource, start.as_ref()),
            Output::SaveStatus(saved) => self.saved.save_status(saved.as_ref()),
            Output::SaveAttributes(saved) => self.saved.save_attributes(saved.as_ref()),
            Output::SaveResource { resource, saved } => self.saved.save_resource(&resource, saved.as_ref()),
            Output::RunFenceAgent(order) => {
                let run = order.run;
                if let Some(ended) = self.fence_agents.start(order) {
                    self.handle_input(Input::FenceAgentEnd { run, ended });
                }
            }
            Output::KillFenceAgent(run) => self.fence_agents.kill(run),
            Output::InterruptFenceAgent(run) => self.fence_agents.interrupt(run),
            Output::CheckWatchdog => self.handle_input(sbd::look()),
            Output::Dial { link, server, port } => {
                self.remote_links.dial(link, &server, port, self.settings.remote_security())
            }
            Output::SendRemote { link, text } => self.remote_links.send(link, text),
            Output::CloseLink(link) => self.remote_links.close(link),
            Output::Alert { alert, event, number } => {
                self.alerts.run(&self.poller, alerts::call(&alert, &event, number))
            }
            Output::Schedule { id, cib, now_s } => {
                if !self.policy.ask(id, cib, now_s) {
                    self.log.error("pacemaker-schedulerd", "The scheduler thread has exited");
                    self.exit = Some(EXIT_FAULT);
                }
            }
            Output::Save { number, state } => self.saver.save(number, state),
            Output::Keep(lost) => self.saver.keep(lost),
            Output::Note(entry) => self.note(entry),
            Output::EndHost => self.settings.self_fence(&self.log, "pacemaker-fenced"),
            Output::Part { is_asked } => self.disconnect_from_cluster(if is_asked { 0 } else { EXIT_FATAL }),
            Output::Leave => {
                self.leave_at_ms.get_or_insert(sys::clock::monotonic_ms() + LEAVE_GRACE_MS);
                if self.bus.iter().all(|member| !member.has_queue()) {
                    self.exit = Some(self.exit_status());
                }
            }
        }
    }

    pub(crate) fn send(&mut self, group: Group, to: Option<&str>, text: String) {
        let member = self.bus.iter_mut().find(|member| member.group == group);
        if let Some(Err(error)) = member.map(|member| member.send(to, text)) {
            self.lost_corosync(&error);
        }
    }

    fn run_agent(&mut self, call_id: i32, operation: Operation) {
        self.before_operation(call_id, &operation);
        if let Some(finish) = self.runner.start(call_id, operation) {
            self.operation_ended(call_id, finish);
        }
    }

    fn operation_ended(&mut self, call_id: i32, finish: Finish) {
        self.after_operation(call_id, &finish);
        self.handle_input(Input::OperationEnd { call_id, finish });
    }

    pub(crate) fn agent_ready(&mut self, token: u64) {
        for ended in self.runner.ready(&self.poller, token) {
            self.agent_ended(ended);
        }
        for resource in self.runner.take_unwatched() {
            self.handle_input(Input::WatcherGone(resource));
        }
        self.review_saved_state();
    }

    pub(crate) fn agent_ended(&mut self, ended: runner::Ended) {
        self.log.agent_output("pacemaker-execd", &ended);
        self.agent_errors.keep(&ended);
        self.operation_ended(ended.call_id, ended.finish);
    }

    /// Tells the next daemon whether the saved state is complete. Call after each write, before anything relies on it.
    pub(crate) fn review_saved_state(&mut self) {
        let failure = self.saved.failure().or(self.runner.record_failure());
        if failure.is_none() == self.heartbeat.is_state_complete() {
            return;
        }
        self.heartbeat.set_state_complete(failure.is_none());

        let Some(error) = failure else {
            return self.log.notice("pacemaker-controld", "This node's state is completely saved again");
        };
        let text = format!(
            "Cannot save this node's state in {}: {error}. Until that succeeds, a crash of the controller or \
             of Corosync counts as the loss of this node; check the free space there",
            saved_state::DIRECTORY
        );
        self.log.warning("pacemaker-controld", &text);
    }
}
