"""times.py feed|lists FORM [DAYS]: prints one log from 1 March 2026 on, with its times in this form."""

import csv
import random
import sys
import time

START = 1772323200
ISO = "%Y-%m-%d %H:%M:%S"
# The columns with their formats, and what stands in the first for one time in 25.
FORMS = {
    "iso": ({"timestamp": ISO}, []),
    "two": ({"date": "%Y-%m-%d", "time": "%H:%M:%S"}, []),
    "midnight": ({"Order Date": "%Y-%m-%d 00:00:00", "Order Time": "%I:%M:%S %p"}, []),
    "six": (dict(year="%Y", month="%-m", day="%-d.0", hour="%-H", minute="%M", second="%-S"), []),
    "go": ({"timestamp": ISO + " +0000 UTC"}, []),
    "day_first": ({"Datum": "%d/%m/%Y", "Uhrzeit": "%H:%M:%S"}, []),
    "month_first": ({"timestamp": "%m/%d/%Y %H:%M:%S"}, []),
    "dates": ({"date": "%Y-%m-%d"}, []),
    "three": ({"day": "%d", "month": "%b", "year": "%Y"}, []),
    "empty": ({"timestamp": ISO}, [""]),
    "placeholders": ({"timestamp": ISO}, ["9999-12-31", "0001-01-01", "1970-01-01 01:00:00", "0000-00-00"]),
    "zeros": ({"timestamp": "%s"}, ["0", "-1", "3600", "2147483647"]),
    "millis": ({"timestamp": "%s000"}, ["0", "253402214400000"]),
    "two_placeholders": ({"date": "%Y-%m-%d", "time": "%H:%M:%S"}, ["9999-12-31", "", "1900-01-01"]),
    "shown_at": ({"shown_at": ISO}, [""]),
    "no_year": ({"month": "%m", "day": "%-d"}, []),
    "zone": ({"timestamp": ISO + " CST"}, []),
    "words": ({"timestamp": ISO}, ["pending"]),
    "clock": ({"time": "%H:%M:%S"}, []),
    "digits": ({"date": "%Y-%m-%d", "time": "%-H%M%S"}, []),
}


def main(kind, form, days="12"):
    columns, gaps = FORMS[form]
    draw = random.Random(1)
    out = csv.writer(sys.stdout, lineterminator="\n")
    out.writerow(["user_id", "item_id", *columns] + ["request_id", "click"] * (kind == "lists"))
    for n in range(300):
        user = draw.randrange(60)
        for k, item in enumerate(draw.sample(range(user % 3, 90, 3), 4)):
            at = START + 7 + n * 288 * int(days) + 20 * k * (kind == "feed")
            cells = [time.strftime(f.replace("%s", str(at)), time.gmtime(at)) for f in columns.values()]
            if gaps and n % 25 == 24:
                cells[0] = gaps[n // 25 % len(gaps)]
            labelled = [f"r{n}", int(draw.random() < item / 100)]
            out.writerow([f"u{user}", f"i{item}", *cells] + labelled * (kind == "lists"))


main(*sys.argv[1:])
