//! Finds everything that follows from a set of facts and implications.
//!
//! No implication can retract a fact or depend on the absence of one. The set of all conclusions is therefore unique, and is
//! found in time proportional to the number of premises, even if the implications form loops.

/// A statement that may turn out to hold.
pub(super) trait Statement: Copy + Ord {
    /// A number that is unique to the statement, and small enough to index a vector.
    fn slot(self) -> usize;
}

#[derive(Clone, Copy)]
struct Rule<F, R> {
    /// How many more premises must hold.
    missing: u32,
    conclusion: F,
    reason: R,
}

/// An entry in the list of the rules that wait for one premise. Links count from 1, and 0 ends a list.
#[derive(Clone, Copy)]
struct Waiter {
    rule: u32,
    next: u32,
}

/// Implications between facts of type `F`, each with a reason of type `R`.
#[derive(Clone)]
pub(super) struct Implications<F, R> {
    holds: Vec<bool>,
    rules: Vec<Rule<F, R>>,
    first_waiter: Vec<u32>,
    waiters: Vec<Waiter>,
    /// The conclusions of rules whose premises hold.
    due: Vec<(F, R)>,
}

impl<F: Statement, R: Copy + Ord> Implications<F, R> {
    pub fn new(slots: usize) -> Self {
        Implications {
            holds: vec![false; slots],
            rules: Vec::new(),
            first_waiter: vec![0; slots],
            waiters: Vec::new(),
            due: Vec::new(),
        }
    }

    /// The conclusion holds if all premises do.
    pub fn all(&mut self, premises: &[F], conclusion: F, reason: R) {
        self.at_least(premises.len(), premises, conclusion, reason);
    }

    /// The conclusion holds if `count` of the premises do.
    pub fn at_least(&mut self, count: usize, premises: &[F], conclusion: F, reason: R) {
        let missing = count as u32;
        for premise in premises {
            let slot = premise.slot();
            self.waiters.push(Waiter { rule: self.rules.len() as u32, next: self.first_waiter[slot] });
            self.first_waiter[slot] = self.waiters.len() as u32;
        }
        self.rules.push(Rule { missing, conclusion, reason });
        if missing == 0 {
            self.due.push((conclusion, reason));
        }
    }

    /// Returns each new fact once, after its premises.
    ///
    /// A fact has the reason of its shortest derivation, and the greatest reason among equally short ones. Not even the reasons
    /// therefore depend on the order in which the implications were added.
    pub fn conclude(mut self) -> Vec<(F, R)> {
        let mut conclusions = Vec::new();
        while !self.due.is_empty() {
            let mut round = std::mem::take(&mut self.due);
            round.sort_unstable_by_key(|(fact, reason)| (*fact, std::cmp::Reverse(*reason)));
            for (fact, reason) in round {
                if self.establish(fact) {
                    conclusions.push((fact, reason));
                }
            }
        }
        conclusions
    }

    /// Makes a fact hold. Returns whether it is new.
    fn establish(&mut self, fact: F) -> bool {
        if std::mem::replace(&mut self.holds[fact.slot()], true) {
            return false;
        }
        let mut link = self.first_waiter[fact.slot()];
        while link != 0 {
            let waiter = &self.waiters[link as usize - 1];
            let rule = &mut self.rules[waiter.rule as usize];
            if rule.missing == 1 {
                self.due.push((rule.conclusion, rule.reason));
            }
            rule.missing = rule.missing.saturating_sub(1);
            link = waiter.next;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Statement for usize {
        fn slot(self) -> usize {
            self
        }
    }

    #[test]
    fn a_loop_does_not_prove_itself() {
        let mut implications = Implications::new(3);
        implications.all(&[], 0, ());
        implications.all(&[0, 1], 2, ());
        implications.all(&[2], 1, ());
        assert_eq!(implications.conclude(), [(0, ())]);
    }

    #[test]
    fn the_shortest_derivation_gives_the_reason() {
        let mut implications = Implications::new(5);
        implications.all(&[], 0, "given");
        implications.all(&[1], 2, "long");
        implications.at_least(2, &[1, 2, 3], 4, "two of three");
        implications.all(&[0], 1, "direct");
        implications.all(&[0], 2, "short");
        assert_eq!(implications.conclude(), [(0, "given"), (1, "direct"), (2, "short"), (4, "two of three")]);
    }
}
