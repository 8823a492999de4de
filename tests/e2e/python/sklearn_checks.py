"""Runs scikit-learn's own checks of an estimator. See sklearn_checks.sh."""

import sys

import mtps
from sklearn.utils import estimator_checks

WEIGHTS = {
    "check_sample_weight_equivalence_on_dense_data": "repeated rows make other batches and steps than weighted ones",
}
LEAK = "every column equals the label, so the draft drops all of them as leaks; the check passes with a configuration"
EXPECTED_FAILURES = {
    "Estimator": {
        **WEIGHTS,
        "check_classifiers_regression_target": "a continuous label becomes a regression task",
        "check_classifier_not_supporting_multiclass": "the labels 0, 1 and 2 become a regression task",
        "check_estimators_pickle": LEAK,
        "check_pipeline_consistency": LEAK,
    },
    "Regressor": {
        **WEIGHTS,
        "check_estimators_pickle": LEAK,
        "check_pipeline_consistency": LEAK,
        "check_fit2d_1feature": LEAK,
    },
}

name = sys.argv[1]
estimator = getattr(mtps, name)(quick=True, set={"cluster.threads": 1})
results = estimator_checks.check_estimator(estimator, expected_failed_checks=EXPECTED_FAILURES[name], on_fail=None)
wrong = [one for one in results if one["status"] == ("passed" if one["expected_to_fail"] else "failed")]
for one in wrong:
    print(
        f"{one['check_name']} has {one['status']}: {one['exception']!r}, from {getattr(one['exception'], '__cause__', None)!r}"
    )
print(f"{sum(one['status'] == 'passed' for one in results)} of {len(results)} checks have passed")
assert len(results) > 40 and not wrong

configured = getattr(mtps, name)({"features": [{"names": ["x*"]}], "model": "lr"})
for check, reason in EXPECTED_FAILURES[name].items():
    if reason == LEAK:
        getattr(estimator_checks, check)(name, configured)
