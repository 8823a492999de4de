"""Prints a test for `promtool test rules`: which alerts fire on a metrics.prom, or a server's /metrics, that stays as it is.

    alerts.py RULES METRICS MINUTES [ALERT[:KIND]]...

Exactly the named alerts must fire so many minutes after the file was written.
"""
import json
import sys

rules, metrics, minutes, *firing = sys.argv[1:]
with open(metrics, encoding="utf-8") as lines:
    samples = {series: float(value) for series, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}

# The clock of promtool begins at 0. The file is written a day later, since 0 means "never".
DAY = 24 * 60
written = next((value for series, value in samples.items() if "_heartbeat_" in series), 0)
inputs = []
for series, value in samples.items():
    is_time = "_timestamp_seconds{" in series and value > 0
    shifted = value - written + DAY * 60 if is_time else value
    inputs.append({"series": series, "values": f"_x{DAY} {shifted:f}+0x{minutes}"})

expected = []
for name, _, kind in (alert.partition(":") for alert in firing):
    expected.append({"labels": f'{{alertname="{name}",kind="{kind}"}}' if kind else f'{{alertname="{name}"}}', "value": 1})
query = {"expr": 'count by (alertname, kind) (ALERTS{alertstate="firing"})', "eval_time": f"{DAY + int(minutes)}m"}
test = {"interval": "1m", "input_series": inputs, "promql_expr_test": [{**query, "exp_samples": expected}]}
print(json.dumps({"rule_files": [rules], "tests": [test]}))
