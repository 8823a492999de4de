"""The daily log of the drawn short files and drafts, in more sizes and shapes."""

import random
import re

import everyday
from everyday import N_ITEMS, write_rows


class ShapedLog(everyday.Log):
    """Day 4 is in next/, for hot starts. Day 5 is later.csv, which no model learns."""

    def __init__(self, seed):
        super().__init__(seed)
        dice = random.Random(f"{seed} shape")
        self.rows_a_day *= dice.choice([1, 1, 3, 8]) if everyday.kind_of(seed) == "short" else 1
        self.files_a_day = dice.choice([1, 1, 24, 48])
        self.unshown_items = 12000 * dice.choice([0, self.files_a_day > 1, 1]) if self.table == "file" else 0
        self.unlisted_items = dice.choice([0, 0, 6])
        self.users_of_a_kind = dice.choice([1, 40])  # with few rows for each user, a model can overfit
        self.has_offers = dice.random() < 0.3
        self.counts_by_shop = dice.random() < 0.5
        self.has_new_items = dice.random() < 0.2  # on days 4 and 5, before any side table has them

    def day(self, day):
        dice = random.Random(f"{self.seed} users {day}")
        rows = [row | {"user": f"{row['user']}-{dice.randrange(self.users_of_a_kind)}"} for row in super().day(day)]
        for row in rows[::3] if self.has_new_items and day in (4, 5) else ():
            row["item"] += "-new"
        return rows

    def truth(self, row):
        """The true probabilities of a row's binary labels."""
        return self.chances(*(int(re.search(r"\d+", row[column])[0]) for column in ("user", "item")))

    def write_day(self, path, day):
        rows, n = self.day(day), self.files_a_day if path.parent.name in ("log", "next") else 1
        for k in range(n):
            write_rows(path.with_stem(path.stem + f"-{k:02}" * (n > 1)), rows[len(rows) * k // n:len(rows) * (k + 1) // n])

    def write_offers(self, folder, n):
        write_rows(folder / "offers.csv", [{"item": f"i{3 * i}", "offer": f"o{i % 2}"} for i in range(n)])

    def write(self, folder):
        super().write(folder)
        self.write_day(folder / "next/4.csv", 4)
        self.write_day(folder / "later.csv", 5)
        self.write_offers(folder, 6)
        everyday.rewrite(folder.glob("items/*"), lambda row: int(row["item"][1:]) < N_ITEMS - self.unlisted_items and row)
        with open(folder / "items/1.csv", "a") as table:
            table.writelines(f"i{N_ITEMS + i},s{i % 4},{10 + i % N_ITEMS},1,0\n" for i in range(self.unshown_items))

    def widen(self, config):
        """Gives a short file a counter by a joined column, and a side table that matches few rows."""
        data = config["data"]
        if "next" in config["tasks"]:
            self.unshown_items = 0  # each evaluated row would scan them all
        if self.counts_by_shop and "joins" in data:
            data.setdefault("counters", []).append({"name": "shop_rate", "of": "shop", "mean": "click"})
            data["eval_counters"] = "continued"
            config["features"].append("shop_rate")
            config["publish"] = {"with_counters": True}
        if self.has_offers:
            data.setdefault("joins", []).append({"files": "offers.csv", "key": "item"})
            config["features"].append("offer")
