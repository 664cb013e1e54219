"""Tests the judge: a scheduler that ignores a part of its input must fail the comparison with the intact one."""

import argparse
import contextlib
import io
import re
import sys
import tempfile
import unittest
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import ClassVar

from .cluster import Cluster
from .description import CLUSTERS, Architecture
from .explorer import Explorer
from .tally import Tally
from .transitions import Graph, Scheduler, settle
from .verdicts import Verdict


class Mutant(Scheduler):
    """A scheduler whose input is edited first."""

    def __init__(self, intact: Scheduler, pattern: str, replacement: str) -> None:
        super().__init__(intact.command, intact.work)
        self.intact = intact
        self.pattern = pattern
        self.replacement = replacement

    def plan(self, cib: str) -> Graph:
        return self.intact.plan(re.sub(self.pattern, self.replacement, cib))


class Impatient(Scheduler):
    """A scheduler that fences, but lets no action wait for the result."""

    def __init__(self, intact: Scheduler) -> None:
        super().__init__(intact.command, intact.work)
        self.intact = intact

    def plan(self, cib: str) -> Graph:
        graph = self.intact.plan(cib)
        fencings = {key for key, action in graph.items() if action.task == "stonith"}
        return {key: replace(action, inputs=action.inputs - fencings) for key, action in graph.items()}


class Lingering(Scheduler):
    """A scheduler whose shutdowns wait for an action that never happens."""

    def __init__(self, intact: Scheduler) -> None:
        super().__init__(intact.command, intact.work)
        self.intact = intact

    def plan(self, cib: str) -> Graph:
        return {
            key: replace(action, inputs=action.inputs | {"blocked"}) if action.task == "do_shutdown" else action
            for key, action in self.intact.plan(cib).items()
        }


def compared(ours: Scheduler, reference: Scheduler, name: str, events: str) -> Tally:
    """The verdict on the last of some events. The reference handles the first start and the other events."""
    *earlier, last = events.split("; ")
    explorer = Explorer(ours, reference)
    cluster = Cluster(Architecture(CLUSTERS / f"{name}.arch"))
    for event in ["start", *earlier]:
        cluster = settle(reference, explorer.advance(cluster, event)).cluster

    with contextlib.redirect_stdout(io.StringIO()):
        explorer.judge(cluster, [*earlier, last])
    return explorer.tally


def ban(resource: str, node: str) -> str:
    return f'<rsc_location id="further-ban" rsc="{resource}" score="-INFINITY" node="{node}"/>'


class MutantTest(unittest.TestCase):
    intact: ClassVar[Scheduler]

    def assert_fails(self, pattern: str, cases: list[tuple[str, str]], replacement: str = "") -> None:
        self.assert_caught(Mutant(self.intact, pattern, replacement), cases)

    def assert_caught(self, mutant: Scheduler, cases: list[tuple[str, str]]) -> None:
        for name, event in cases:
            with self.subTest(architecture=name, event=event):
                self.assertEqual(list(compared(self.intact, self.intact, name, event).failures()), [])

                tally = compared(mutant, self.intact, name, event)
                self.assertEqual((tally.ordinary + tally.irregular).total(), 1)
                self.assertNotEqual(list(tally.failures()), [], str(tally))

    def test_bans(self) -> None:
        cases = [
            ("volume-one-way", "ban vg n1"),
            ("job-address-first", "ban vip n1"),
            ("drbd-web", "ban drbd-clone n1"),
        ]
        self.assert_fails('<rsc_location [^>]*score="-INFINITY" node=.*', cases)

    def test_bans_beside_a_dependent_that_cannot_run(self) -> None:
        events = "ban logs-clone n2; kill mysql n1 + start fails mysql n1; ban data-clone n1"
        self.assert_fails('<rsc_location [^>]*rsc="data-clone" score="-INFINITY".*', [("drbd-two-volumes", events)])

    def test_bans_of_a_primary_without_running_dependents(self) -> None:
        cases = [("iscsi-portblock", "disable iscsi; ban drbd-clone:Promoted n1")]
        self.assert_fails('<rsc_location [^>]*score="-INFINITY" node=.*', cases)

    def test_priorities(self) -> None:
        self.assert_fails('<nvpair [^>]*name="priority".*', [("libvirt-utilization", "standby n2; standby n1")])

    def test_moves(self) -> None:
        cases = [("volume-one-way", "move vg n2"), ("job-archive-first", "move vip n2")]
        self.assert_fails('<rsc_location [^>]*score="INFINITY" node=.*', cases)

    def test_standby(self) -> None:
        cases = [(name, "standby n1") for name in ("address-ping", "guide-virtual-ip", "gfs2-shared", "drbd-web")]
        self.assert_fails('<nvpair [^>]*name="standby".*', cases)

    def test_connectivity(self) -> None:
        names = ("address-ping", "backup-share-first", "job-address-first", "job-archive-first")
        self.assert_fails('<rsc_location .*attribute="pingd".*', [(name, "set n1 pingd 0") for name in names])

    def test_orderings(self) -> None:
        cases = [(name, "standby n1") for name in ("drbd-web", "gfs2-shared", "volume-one-way")]
        self.assert_fails("<rsc_order .*", cases)

    def test_orderings_of_starts(self) -> None:
        self.assert_fails('<rsc_order .*first-action="start".*', [("volume-one-way", "standby n1")])

    def test_orderings_of_stops_in_irregular_cases(self) -> None:
        cases = [("volume-one-way", "standby n1 + stop fails mount n1")]
        self.assert_fails('<rsc_order .*first-action="stop".*', cases)

    def test_colocations(self) -> None:
        self.assert_fails("<rsc_colocation .*", [("job-address-first", "ban vip n1"), ("drbd-web", "ban fs n1")])

    def test_fencing(self) -> None:
        options = '<cluster_property_set id="off" score="1"><nvpair id="off-0" name="stonith-enabled" value="false"/>'
        cases = [("lvm-web", "lose n1"), ("drbd-web", "lose n1"), ("drbd-web", "lose n2")]
        self.assert_fails("<crm_config>", cases, f"<crm_config>{options}</cluster_property_set>")

    def test_waiting_for_fencing(self) -> None:
        self.assert_caught(Impatient(self.intact), [("drbd-web", "lose n1"), ("backup-share-first", "lose n1")])

    def test_failed_stop_in_irregular_cases(self) -> None:
        cases = [("volume-one-way", "standby n1 + stop fails vg n1")]
        self.assert_fails(r'transition-magic="0:1;(.*)rc-code="1"', cases, r'transition-magic="0:0;\1rc-code="0"')


class CostlyDifferenceTest(unittest.TestCase):
    """The predicates that explain a cost must not hide a needless demotion or an ignored ban."""

    def verdict(self, ours: Scheduler, reference: Scheduler, name: str, event: str) -> Verdict:
        tally = compared(ours, reference, name, event)
        (verdict,) = (tally.ordinary + tally.irregular).elements()
        return verdict

    def test_a_promotion_is_held_only_by_a_failed_stop(self) -> None:
        intact = MutantTest.intact
        # Like Pacemaker, this reference demotes an instance below a blocked dependent.
        reference = Mutant(intact, r"<rsc_order .*(?=[\s\S]*fail-count-vip)", "")
        for exclusion, pattern in [
            ("standby n1", '<nvpair [^>]*name="standby".*'),
            ("ban ovndb-clone n1", '<rsc_location [^>]*score="-INFINITY" node=.*'),
        ]:
            with self.subTest(exclusion):
                case = ("ovn-databases", f"{exclusion} + stop fails vip n1")
                self.assertEqual(self.verdict(intact, reference, *case), Verdict.DOCUMENTED)
                self.assertEqual(self.verdict(Mutant(intact, pattern, ""), reference, *case), Verdict.HARMFUL)

    def test_a_failover_is_completed_only_as_the_reference_confirms(self) -> None:
        intact = MutantTest.intact
        after_failure = r"<constraints>(?=[\s\S]*fail-count-backup)"
        case = ("services-on-one-mount", "ban fs n1 + start fails backup n2")
        # Like Pacemaker, this reference leaves everything down after the failure.
        reference = Mutant(intact, after_failure, f"<constraints>{ban('fs', 'n2')}")
        self.assertEqual(self.verdict(intact, reference, *case), Verdict.DOCUMENTED)

        # This scheduler also runs more than the reference, but stops an instance that the failover does not need.
        during_failover = rf'{after_failure}(?![\s\S]*"fs_stop_0")'
        wasteful = Mutant(intact, during_failover, f"<constraints>{ban('drbd-clone', 'n1')}")
        self.assertEqual(self.verdict(wasteful, reference, *case), Verdict.HARMFUL)

        # The reference has planned a stop of this service, but not the second one that a changed parameter causes.
        after_failover = r'<primitive id="apache"[^>]*>(?=[\s\S]*"apache_start_0".*on_node="n2")'
        parameter = '<instance_attributes id="new"><nvpair id="new-0" name="revision" value="2"/></instance_attributes>'
        restless = Mutant(intact, after_failover, rf"\g<0>{parameter}")
        self.assertEqual(self.verdict(restless, reference, *case), Verdict.HARMFUL)

    def test_only_an_unused_promotion_may_move_unless_the_reference_plans_that(self) -> None:
        intact = MutantTest.intact
        after_failures = r"<constraints>(?=[\s\S]*fail-count-vip)(?=[\s\S]*fail-count-block)"
        case = ("iscsi-portblock", "uninstall vip n1; uninstall block n2")
        # Like Pacemaker, this reference leaves the whole group down.
        reference = Mutant(intact, after_failures, f"<constraints>{ban('block', 'n1')}")
        self.assertEqual(self.verdict(intact, reference, *case), Verdict.DOCUMENTED)

        # This one keeps a dependent running, which the failover would interrupt.
        after_failures = r"<constraints>(?=[\s\S]*fail-count-backup)(?=[\s\S]*fail-count-apache)"
        case = ("services-on-one-mount", "misconfigure backup n1; uninstall apache n1")
        reference = Mutant(intact, after_failures, f"<constraints>{ban('apache', 'n2')}")
        self.assertEqual(self.verdict(intact, reference, *case), Verdict.HARMFUL)

    def test_a_fault_that_only_we_meet_is_skipped_only_after_a_harmless_action(self) -> None:
        intact = MutantTest.intact
        # Like Pacemaker, this reference leaves the address running while the database recovers.
        reference = Mutant(intact, r"<rsc_(colocation|order) .*(?=[\s\S]*fail-count-pg)", "")
        case = ("postgresql-paf", "kill pg n1 + start crashes vip n1")
        self.assertEqual(self.verdict(intact, reference, *case), Verdict.SKIPPED)

        # This scheduler restarts an address that works.
        parameter = '<instance_attributes id="new"><nvpair id="new-0" name="revision" value="2"/></instance_attributes>'
        restless = Mutant(intact, '<primitive id="vip"[^>]*>', rf"\g<0>{parameter}")
        case = ("lvm-web", "refresh n1 + start crashes vip n2")
        self.assertEqual(self.verdict(restless, intact, *case), Verdict.HARMFUL)

    def test_a_fault_in_a_completed_failover_does_not_excuse_a_needless_stop(self) -> None:
        intact = MutantTest.intact
        after_ban = r'<constraints>(?=[\s\S]*rsc="fs" score="-INFINITY" node="n2")(?=[\s\S]*fail-count-apache)'
        case = ("services-on-one-mount", "kill apache n1 + start fails apache n1; ban fs n2 + start fails vip n1")
        # Like Pacemaker, this reference leaves everything down after the ban.
        reference = Mutant(intact, after_ban, f"<constraints>{ban('fs', 'n1')}")
        self.assertEqual(self.verdict(intact, reference, *case), Verdict.SKIPPED)

        wasteful = Mutant(intact, after_ban, f"<constraints>{ban('drbd-clone', 'n2')}")
        self.assertEqual(self.verdict(wasteful, reference, *case), Verdict.HARMFUL)

    def test_a_stalled_shutdown_explains_only_the_services_of_a_node_that_has_left(self) -> None:
        intact = MutantTest.intact
        case = ("sap-multi-sid", "shutdown n1 + shutdown n2; maintain-node n1")
        # Like Pacemaker, this reference lets the DC wait for a shutdown that is blocked.
        reference = Lingering(intact)
        self.assertEqual(self.verdict(intact, reference, *case), Verdict.DOCUMENTED)

        # This reference also keeps a service on a node that stays, which the shutdown does not explain.
        keeping = Mutant(reference, '<nvpair [^>]*name="standby".*', "")
        case = ("lvm-web", "shutdown n2 + standby n1")
        self.assertEqual(self.verdict(intact, keeping, *case), Verdict.MISPLACED)

    def test_no_gain_makes_up_for_a_needless_demotion(self) -> None:
        intact = MutantTest.intact
        # The primaries of a dependent meet, so DRBD follows the address.
        colocation = '<rsc_colocation id="meeting" rsc="fs" with-rsc="vip" score="INFINITY"/>'
        following = '<rsc_colocation id="to" rsc="drbd-clone" rsc-role="Promoted" with-rsc="vip" score="INFINITY"/>'
        meeting = Mutant(intact, "<constraints>", f"<constraints>{colocation}{following}")
        # A side job takes the whole stack along, also while another dependent stays stopped.
        for_job = Mutant(intact, '<nvpair [^>]*name="critical".*', "")
        job_fails = "kill backup n1 + start fails backup n1"
        # A restart of booth demotes DRBD.
        for_booth = Mutant(intact, 'then-action="promote"', 'then-action="start"')

        for mutant, name, event in [
            (meeting, "drbd-web", "ban vip n1"),
            (for_job, "services-on-one-mount", job_fails),
            (for_job, "services-on-one-mount", f"ban apache n1 + ban apache n2 + {job_fails}"),
            (for_booth, "booth-drbd", "change site"),
        ]:
            with self.subTest(architecture=name, event=event):
                self.assertEqual(self.verdict(mutant, intact, name, event), Verdict.HARMFUL)


class LimitTest(unittest.TestCase):
    def test_one_deviation_fails_only_an_ordinary_case(self) -> None:
        for verdict in (Verdict.HARMFUL, Verdict.MISPLACED, Verdict.MINOR):
            counts = Counter({Verdict.EQUAL: 999, verdict: 1})
            self.assertTrue(list(Tally(ordinary=counts).failures()), verdict)
            self.assertFalse(list(Tally(irregular=counts).failures()), verdict)

    def test_irregular_cases_are_bounded(self) -> None:
        for verdict, count in ((Verdict.UNSAFE, 1), (Verdict.HARMFUL, 11), (Verdict.MISPLACED, 41)):
            counts = Counter({Verdict.EQUAL: 1000 - count, verdict: count})
            self.assertTrue(list(Tally(irregular=counts).failures()), verdict)

    def test_a_run_without_comparisons_fails(self) -> None:
        self.assertTrue(list(Tally().failures()))
        self.assertTrue(list(Tally(ordinary=Counter({Verdict.SKIPPED: 1})).failures()))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulate", help="the crm_simulate program from which the mutants are made")
    arguments = parser.parse_args()

    with tempfile.TemporaryDirectory() as directory:
        MutantTest.intact = Scheduler(arguments.simulate, Path(directory))
        result = unittest.main(argv=sys.argv[:1], exit=False).result
    return 0 if result.testsRun and result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
