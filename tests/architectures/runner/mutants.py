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

from . import listed, stuck
from .cluster import Cluster
from .description import CLUSTERS, Architecture
from .explorer import Explorer
from .listed import Case, Entry
from .tally import DOWN_SHARE_MAX, Tally
from .transitions import Graph, Scheduler, settle
from .verdicts import Verdict

WITHOUT_FENCING = (
    '<cluster_property_set id="off" score="1">'
    '<nvpair id="off-0" name="stonith-enabled" value="false"/></cluster_property_set>'
)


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


class Forgetful(Scheduler):
    """A scheduler whose starts of one resource wait for nothing."""

    def __init__(self, intact: Scheduler, resource: str) -> None:
        super().__init__(intact.command, intact.work)
        self.intact = intact
        self.resource = resource

    def plan(self, cib: str) -> Graph:
        graph = self.intact.plan(cib)
        stops = {key for key, action in graph.items() if action.label.startswith(f"stop {self.resource}@")}
        return {
            key: replace(action, inputs=frozenset(stops))
            if action.label.startswith(f"start {self.resource}@")
            else action
            for key, action in graph.items()
        }


def compared(explorer: Explorer, name: str, events: str) -> Tally:
    """The verdict on the last of some events. The reference handles the first start and the other events."""
    *earlier, last = events.split("; ")
    cluster = Cluster(Architecture(CLUSTERS / f"{name}.arch"))
    for event in ["start", *earlier]:
        cluster = settle(explorer.reference, explorer.advance(cluster, event)).cluster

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
                self.assertEqual(list(compared(Explorer(self.intact, self.intact), name, event).failures()), [])

                tally = compared(Explorer(mutant, self.intact), name, event)
                self.assertEqual(tally.exact.total(), 1)
                self.assertNotEqual(list(tally.failures()), [], str(tally))

    def test_bans(self) -> None:
        cases = [
            ("volume-one-way", "ban vg n1"),
            ("job-address-first", "ban vip n1"),
            ("drbd-web", "ban drbd-clone n1"),
        ]
        self.assert_fails('<rsc_location [^>]*score="-INFINITY" node=.*', cases)

    def test_bans_of_a_promoted_role(self) -> None:
        cases = [("iscsi-portblock", "ban drbd-clone:Promoted n1"), ("drbd-two-volumes", "ban data-clone:Promoted n1")]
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

    def test_colocations(self) -> None:
        self.assert_fails("<rsc_colocation .*", [("job-address-first", "ban vip n1"), ("drbd-web", "ban fs n1")])

    def test_fencing(self) -> None:
        cases = [("lvm-web", "lose n1"), ("drbd-web", "lose n1"), ("drbd-web", "lose n2")]
        self.assert_fails("<crm_config>", cases, f"<crm_config>{WITHOUT_FENCING}")

    def test_waiting_for_fencing(self) -> None:
        self.assert_caught(Impatient(self.intact), [("drbd-web", "lose n1"), ("backup-share-first", "lose n1")])

    def test_needless_demotions(self) -> None:
        # The primaries of a dependent meet, so DRBD follows the address.
        colocation = '<rsc_colocation id="meeting" rsc="fs" with-rsc="vip" score="INFINITY"/>'
        following = '<rsc_colocation id="to" rsc="drbd-clone" rsc-role="Promoted" with-rsc="vip" score="INFINITY"/>'
        self.assert_fails("<constraints>", [("drbd-web", "ban vip n1")], f"<constraints>{colocation}{following}")

        # A side job takes the whole stack along.
        job_fails = "kill backup n1 + start fails backup n1"
        self.assert_fails('<nvpair [^>]*name="critical".*', [("services-on-one-mount", job_fails)])

        # A restart of booth demotes DRBD.
        self.assert_fails('then-action="promote"', [("booth-drbd", "change site")], 'then-action="start"')


class InvariantTest(unittest.TestCase):
    """Each invariant holds in combined cases, which may otherwise differ from the reference."""

    def verdict(self, ours: Scheduler, name: str, events: str, reference: Scheduler | None = None) -> Verdict:
        explorer = Explorer(ours, reference or MutantTest.intact, is_exact=False)
        (verdict,) = compared(explorer, name, events).combined.elements()
        return verdict

    def assert_unsafe(self, mutant: Scheduler, name: str, events: str) -> None:
        self.assertEqual(self.verdict(MutantTest.intact, name, events), Verdict.EQUAL)
        self.assertEqual(self.verdict(mutant, name, events), Verdict.UNSAFE)

    def test_a_second_copy(self) -> None:
        mutant = Mutant(
            MutantTest.intact, r'transition-magic="0:1;(.*)rc-code="1"', r'transition-magic="0:0;\1rc-code="0"'
        )
        self.assert_unsafe(mutant, "volume-one-way", "standby n1 + stop fails vg n1")

    def test_a_second_promotion(self) -> None:
        mutant = Mutant(MutantTest.intact, "<crm_config>", f"<crm_config>{WITHOUT_FENCING}")
        self.assert_unsafe(mutant, "db2-hadr", "lose n1")

    def test_a_stop_below_a_dependent(self) -> None:
        mutant = Mutant(MutantTest.intact, '<rsc_order .*first-action="stop".*', "")
        self.assert_unsafe(mutant, "volume-one-way", "standby n1 + stop fails mount n1")

    def test_a_start_before_a_prerequisite(self) -> None:
        self.assert_unsafe(Forgetful(MutantTest.intact, "fs"), "drbd-web", "standby n1")

    def test_a_start_before_an_indirect_prerequisite(self) -> None:
        mutant = Forgetful(MutantTest.intact, "site")
        self.assert_unsafe(mutant, "drbd-web", "unmanage fs; change drbd + kill site n1")

    def test_a_lost_ticket_does_not_release_a_dependent_that_can_stop(self) -> None:
        self.assert_unsafe(Mutant(MutantTest.intact, "<rsc_order .*", ""), "booth-drbd", "revoke nfs")

    def test_a_further_fencing(self) -> None:
        mutant = Mutant(MutantTest.intact, 'name="monitor"', 'name="monitor" on-fail="fence"')
        self.assert_unsafe(mutant, "drbd-web", "kill vip n1")

    def test_a_cluster_that_never_rests(self) -> None:
        mutant = Mutant(MutantTest.intact, 'op-digest="', 'op-digest="0')
        self.assert_unsafe(mutant, "lvm-web", "refresh n2")

    def test_a_service_that_stays_down(self) -> None:
        mutant = Mutant(MutantTest.intact, "<constraints>", f"<constraints>{ban('vip', 'n2')}")
        self.assertEqual(self.verdict(mutant, "drbd-web", "standby n1"), Verdict.DOWN)

    def test_a_fault_that_only_we_meet_is_skipped_only_if_the_case_passes_without_it(self) -> None:
        intact = MutantTest.intact
        # Like Pacemaker, this reference leaves the address running while the database recovers.
        reference = Mutant(intact, r"<rsc_(colocation|order) .*(?=[\s\S]*fail-count-pg)", "")
        case = ("postgresql-paf", "kill pg n1 + start crashes vip n1")
        self.assertEqual(self.verdict(intact, *case, reference), Verdict.SKIPPED)

        fencing = Mutant(intact, 'name="monitor"', 'name="monitor" on-fail="fence"')
        case = ("drbd-web", "kill vip n1 + start crashes fs n2")
        self.assertEqual(self.verdict(fencing, *case), Verdict.UNSAFE)


class ListTest(unittest.TestCase):
    def test_an_entry_permits_only_its_own_difference(self) -> None:
        mutant = Mutant(MutantTest.intact, '<rsc_location [^>]*score="INFINITY" node=.*', "")
        case = Case("volume-one-way", "move vg n2")
        moved = "only ours: mount@n1 vg@n1 web@n1; only the reference: mount@n2 vg@n2 web@n2"

        for details, verdict in [(moved, Verdict.LISTED), ("only ours: vg@n1", Verdict.DIFFERENT)]:
            explorer = Explorer(mutant, MutantTest.intact, listed={case: Entry("", details)})
            self.assertEqual(compared(explorer, *case).exact, {verdict: 1})

    def test_each_difference_has_its_row_in_the_manual(self) -> None:
        docs = CLUSTERS.parents[2] / "docs"
        pages = ("reference/differences.md", "internals/minor-differences.md")
        manual = "".join((docs / page).read_text() for page in pages).replace("| \\* ", "| ")

        rows = {entry.row for entry in listed.read().values()} | {one.row for one in stuck.DIFFERENCES}
        self.assertEqual([row for row in sorted(rows) if f"\n| {row} |" not in manual], [])


class LimitTest(unittest.TestCase):
    def test_one_difference_fails_only_an_exact_case(self) -> None:
        for verdict in (Verdict.DOWN, Verdict.DIFFERENT):
            counts = Counter({Verdict.EQUAL: 999, verdict: 1})
            self.assertTrue(list(Tally(exact=counts).failures()), verdict)
            self.assertFalse(list(Tally(combined=counts).failures()), verdict)

    def test_combined_cases_are_bounded(self) -> None:
        for verdict, count in ((Verdict.UNSAFE, 1), (Verdict.DOWN, round(1000 * DOWN_SHARE_MAX) + 1)):
            counts = Counter({Verdict.EQUAL: 1000 - count, verdict: count})
            self.assertTrue(list(Tally(combined=counts).failures()), verdict)

    def test_a_run_without_comparisons_fails(self) -> None:
        self.assertTrue(list(Tally().failures()))
        self.assertTrue(list(Tally(combined=Counter({Verdict.SKIPPED: 1})).failures()))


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
