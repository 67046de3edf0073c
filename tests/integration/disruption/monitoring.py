"""What an operator is told during a trial: warnings in the logs, and alerts."""

import collections
import json
import operator
import re

from harness.checkout import ROOT

RULES = ROOT / "deploy/prometheus-alerts.yml"
COMPARISONS = {">": operator.gt, ">=": operator.ge, "==": operator.eq}
EXPRESSION = re.compile(r"expr: (?:max by \(.*?\) \()?(increase\()?(\w+)\{job=~\S+ (>|>=|==) (\d+)\n")
# cairn's text format, and that of etcd 3.4.
TEXT_WARNING = re.compile(r"\S+ (?:warn\w*|error|critical|\S+ [WEC] \| [\w/]+:) +(.*)")
# These are about the settings, and come at every start.
SETTINGS = re.compile("single port|simple token is not|file permission|it isn't recommended")


def warnings(lines):
    """One line for each different message. How often it repeats depends only on how long its cause lasts."""
    examples = {}
    for line in lines:
        if re.fullmatch(r'\{"level":"(warn|error|panic|fatal)".*\}', line):
            example = message = json.loads(line)["msg"]
        elif match := TEXT_WARNING.match(line):
            # The cause and the fields are cut off, because etcd 3.5 has them beside the message.
            example, message = match[1], re.split(r": | \(| \w+=", match[1])[0]
        else:
            continue
        if not SETTINGS.search(example):
            examples.setdefault(re.sub(r"\S*\d\S*", "N", message), example)
    return list(examples.values())


class Alerts:
    """Evaluates cairn's rules that fire at once. The others wait a minute or more, or depend on the date."""

    def __init__(self):
        self.rules = {}
        for rule in RULES.read_text().split("- alert: ")[1:]:
            if not re.search(r"^ +for: |time\(\)", rule, re.MULTILINE):
                match = EXPRESSION.search(rule)
                assert match, f"cannot evaluate the expression of {rule}"
                self.rules[rule.split()[0]] = match.groups()
        self.previous, self.increases, self.fired = {}, collections.Counter(), set()

    def evaluate(self, member, metrics):
        for alert, (increase, metric, comparison, limit) in self.rules.items():
            for labels, text in re.findall(rf"\n{metric}(\{{.*\}})? (\S+)", metrics):
                series, value = (alert, member, labels), float(text)
                if increase:
                    previous, self.previous[series] = self.previous.get(series, value), value
                    self.increases[series] += value - previous if value >= previous else value
                    value = self.increases[series]
                if COMPARISONS[comparison](value, int(limit)):
                    self.fired.add(alert)
