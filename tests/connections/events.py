"""One event takes the address from its holder, while web clients have open connections."""

import time
from dataclasses import dataclass

from cases import CRASHES, PLANNED, RELEVO, Case, Outcome
from clients import Clients, Kind, Request
from live.checks import check
from pair import BACKUP, HOLDER, KEEPALIVED_PID, Pair

#: The clients run for this long before the event.
LEAD_S = 3
PLANNED_WATCH_S = 45
FAULT_WATCH_S = 20
#: A request that begins in this last part of the watch may simply be unfinished, so it does not count.
UNFINISHED_S = 5

#: Each client must have been told this long after the new holder's first answer.
AFTER_TAKEOVER_S = 1.5
#: After a crash, the limit is this long after the old holder's last answer instead.
AFTER_CRASH_S = 8
#: A holder that crashes may not have reported the connections of its last seconds.
UNREPORTED_S = 2


@dataclass(frozen=True)
class Observation:
    """All times are those of `time.monotonic`."""

    event: float
    requests: list[Request]
    last_of_old: float
    first_of_new: float | None


def cause(pair: Pair) -> None:
    event, product = pair.case.scenario, pair.case.product
    if event in CRASHES:
        pair.lab.command("kill" if event == "power" else "cut", HOLDER).checked(event)
    elif event == "hang":
        pair.run(HOLDER, "kill -STOP $(pgrep -x nginx)")
    elif product in RELEVO:
        pair.run(BACKUP, f"relevo vip move vip {BACKUP}" if event == "move" else f"relevo drain {HOLDER}")
    elif product == "upstream":
        move = f"pcs resource move-with-constraint vip {BACKUP}"
        pair.run(BACKUP, move if event == "move" else f"pcs node standby {HOLDER}")
    else:
        pair.run(HOLDER, f"kill $(cat {KEEPALIVED_PID})")


def observe(pair: Pair) -> Observation:
    clients = Clients(pair.family.address)
    pair.as_client(lambda: clients.start_for_takeover(BACKUP))
    time.sleep(LEAD_S)
    check(list(clients.first_answer) == [HOLDER], f"before the event, these nodes answered: {[*clients.first_answer]}")

    event = time.monotonic()
    end = event + (PLANNED_WATCH_S if pair.case.scenario in PLANNED else FAULT_WATCH_S)
    cause(pair)
    time.sleep(max(0, end - time.monotonic()))

    # On an overloaded machine, the event can come so late that no request which it affects would count.
    first_of_new = clients.first_answer.get(BACKUP)
    check(first_of_new is None or first_of_new < end - UNFINISHED_S, "the new holder answered too late for a verdict")

    # A command that outlasts the watch must not give the clients more time.
    requests = [request for request in clients.requests() if request.began < end - UNFINISHED_S]
    for request in requests:
        if request.ended is not None and request.ended > end:
            request.ended = request.error = None
    return Observation(event, requests, clients.last_answer[HOLDER], first_of_new)


def told_at(requests: list[Request]) -> list[float]:
    """The times at which clients have learnt that their connections had ended."""
    return [each.ended for each in requests if each.ended is not None and (each.error or each.kind == Kind.WAITING)]


def judge_kind(case: Case, seen: Observation, kind: Kind, deadline: float) -> tuple[bool, str]:
    requests = [request for request in seen.requests if request.kind == kind]
    check(requests, f"no {kind} client has run")

    hanging = [request for request in requests if request.ended is None]
    excused = [each for each in hanging if case.scenario in CRASHES and each.began > seen.last_of_old - UNREPORTED_S]
    told = told_at(requests)

    if case.scenario in PLANNED and case.product == "handover":
        is_timely = not any(request.is_lost for request in requests)
    else:
        is_timely = all(moment <= deadline for moment in told)

    counts = {
        "hang": len(hanging) - len(excused),
        "new ones hang": len(excused),
        f"ended by {max(told, default=0) - seen.event:.1f} s": len(told),
    }
    description = ", ".join(f"{count} {text}" for text, count in counts.items() if count)
    return is_timely and not counts["hang"], f"{kind}: {description or 'ok'}"


def judge(case: Case, seen: Observation) -> Outcome:
    if seen.first_of_new is None:
        passed, description = False, "the other node never answered"
    else:
        is_crash = case.scenario in CRASHES
        deadline = seen.last_of_old + AFTER_CRASH_S if is_crash else seen.first_of_new + AFTER_TAKEOVER_S
        verdicts = [judge_kind(case, seen, kind, deadline) for kind in Kind]
        passed = all(is_good for is_good, _ in verdicts)
        takeover = f"new holder at {seen.first_of_new - seen.event:.1f} s"
        description = "; ".join([takeover, *(text for _, text in verdicts)])

    told = told_at(seen.requests)
    return Outcome(
        passed,
        description,
        hanging=sum(request.ended is None for request in seen.requests),
        lost=sum(request.is_lost for request in seen.requests),
        told_s=max(told) - seen.event if told else None,
    )


def measure(pair: Pair) -> Outcome:
    pair.set_up()
    return judge(pair.case, observe(pair))
