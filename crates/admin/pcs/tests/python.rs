//! The Python classes for calling pcsd, as the Ansible role ha_cluster uses them.

use std::process::Command;

const PACKAGES: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../../packaging/files/pcs/usr/lib/pcs/pcs_bundled/packages");

const PROGRAM: &str = r#"
import json, sys
sys.dont_write_bytecode = True
sys.path.insert(0, sys.argv[1])
from dacite import DaciteError
from pcs.common.async_tasks.dto import CommandDto, CommandOptionsDto, TaskResultDto
from pcs.common.async_tasks.types import TaskFinishType, TaskKillReason
from pcs.common.interface.dto import from_dict, to_dict
from pcs.common.reports import ReportItemDto, ReportItemSeverity

command = to_dict(CommandDto("qdevice.client_net_destroy", {}, CommandOptionsDto(request_timeout=None)))
assert json.loads(json.dumps(command)) == {"command_name": "qdevice.client_net_destroy", "params": {}, "options": {
    "request_timeout": None, "effective_username": None, "effective_groups": None}}
report = {"severity": {"level": "ERROR", "force_code": None}, "context": {"node": "n1"},
    "message": {"code": "C", "message": "why", "payload": {"a": 1}}}
answer = {"task_ident": "1", "command": command, "reports": [report], "state": "FINISHED", "task_finish_type": "FAIL",
    "kill_reason": None, "result": None}
result = from_dict(TaskResultDto, answer)
assert result.task_finish_type == TaskFinishType.FAIL and result.kill_reason is None
assert isinstance(result.reports[0], ReportItemDto) and result.reports[0].context.node == "n1"
assert result.reports[0].severity.level == ReportItemSeverity.ERROR
assert to_dict(result.command) == command
assert from_dict(TaskResultDto, dict(answer, kill_reason="USER")).kill_reason == TaskKillReason.USER
for wrong in [dict(answer, state="?"), dict(answer, reports=3), {}]:
    try:
        from_dict(TaskResultDto, wrong)
    except DaciteError:
        continue
    sys.exit(f"taken: {wrong}")
"#;

#[test]
fn calls_and_answers_are_objects() {
    let Ok(output) = Command::new("python3").args(["-Es", "-c", PROGRAM, PACKAGES]).output() else {
        test_support::skip!("the classes for Python: python3 is not installed here");
        return;
    };
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
