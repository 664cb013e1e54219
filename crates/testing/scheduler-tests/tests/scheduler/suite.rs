//! Pacemaker's scheduler regression suite. `cargo xtask scheduler-suite --diff NAME` shows the differences of a case.

use scheduler_tests::suite;

#[test]
fn all_cases_of_the_regression_suite_pass() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let names = suite::names(&dir).expect("the suite is readable");
    assert!(!names.is_empty(), "{} has no cases", dir.display());
    let (passed, report) = suite::run(&dir, &names, false);
    assert!(passed, "{report}");
}
