"""An application that shows a feed to the users of world.py.

It does what docs/serve/impressions.md says, and reaches mtps only through commands, HTTP and files."""

import copy
import http.client
import json
import re
import shutil
import subprocess
from pathlib import Path

import numpy as np
from world import DAY, FIRST_DAY, PLACES

PAGE = (Path(__file__).resolve().parents[3] / "docs/serve/impressions.md").read_text()
STEP = re.search(r"^mtps (init --from-feed .*)", PAGE, re.M)[1].split()
EXPLORE = json.loads(re.search(r"```json\n(.*?)```", PAGE, re.S)[1])["explore"]
COLUMNS = ("time", "user_id", "item_id", "event", "request_id")
# A simulated day takes seconds, so the job starts once a day, and cuts the day's one file into passes.
JOB_KEYS = ("follow.stop_when_idle=0", "follow.settle=1ms", "follow.pass_rows=4000", "cluster.threads=1")


def write_csv(path, header, rows):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(",".join(map(str, row)) + "\n" for row in [header, *rows]))


class Server:
    """`mtps serve`. It writes its log of lists when it is stopped."""

    def __init__(self, mtps, folder, logs_lists):
        command = [mtps, "serve", "--bundle", "feed=bundles/feed", "--port", "0", "--json"]
        command += ["--log-lists", "served", "--log-interval", "3600"] if logs_lists else []
        with open(folder / "server.log", "a") as log:
            self.process = subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, stderr=log)
        url = json.loads(self.process.stdout.readline())["url"]
        self.connection = http.client.HTTPConnection(url.removeprefix("http://"))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()
        self.process.terminate()
        self.process.communicate()

    def recommend(self, request):
        headers = {"Content-Type": "application/json"}
        self.connection.request("POST", "/v1/models/feed:recommend", json.dumps(request), headers)
        response = self.connection.getresponse()
        answer = json.loads(response.read())
        if response.status != 200:
            raise RuntimeError(answer)
        return answer


class Application:
    """One feed, with its own folder, users, job and server."""

    def __init__(self, mtps, folder, audience):
        self.mtps, self.folder, self.audience = mtps, folder, audience
        self.explore, self.logs_lists = EXPLORE, False

    def run(self, *arguments):
        with open(self.folder / "job.log", "a") as log:
            subprocess.run([self.mtps, *arguments], cwd=self.folder, stdout=log, stderr=log, check=True)

    def write_items(self, day):
        world = self.audience.world
        rows = [(item, f"t{world.topic[item]}") for item in world.items_on(day)]
        write_csv(self.folder / "items.csv", ("item_id", "topic"), rows)

    def draft(self):
        self.write_items(0)
        write_csv(self.folder / "events/past.csv", COLUMNS[:4], self.audience.live_the_past())
        self.run("init", "--data", "events", "--join", "items.csv:item_id", "--goal", "like", "--quick", "-o", "feed.yaml")
        self.learn()

    def learn(self):
        config = "impressions.yaml" if self.logs_lists else "feed.yaml"
        if not (self.folder / config).exists():
            self.run(*STEP)
        keys = [word for key in JOB_KEYS for word in ("--set", key)]
        self.run("train", "-c", config, "--follow", "--publish", "bundles/feed", *keys)

    def fork(self, folder):
        """Gives a feed with the same past and a future of its own."""
        shutil.copytree(self.folder, folder)
        return Application(self.mtps, folder, copy.deepcopy(self.audience))

    def go_over_to_impressions(self):
        self.logs_lists = True

    def ask(self, server, now, user):
        """Gives the answer and its items. The application hides what the user has clicked."""
        clicked = np.flatnonzero(self.audience.clicked[user]).tolist()
        request = {"user": user, "top_k": PLACES, "context": {"time": now}, "exclude": clicked}
        if self.explore:
            request["explore"] = {**self.explore, "seed": now * self.audience.world.n_users + user}
        answer = server.recommend(request)
        return answer, np.array([int(item["id"]) for item in answer["items"]], int)

    def write_events(self, day, events):
        if self.logs_lists:
            heartbeat = (FIRST_DAY + (day + 1) * DAY - 1, "", "", "", "")
            write_csv(self.folder / f"actions/{day:03}.csv", COLUMNS, [*events, heartbeat])
        else:
            chosen = [event[:4] for event in events if event[3] != "display"]
            write_csv(self.folder / f"events/{day:03}.csv", COLUMNS[:4], chosen)

    def live_day(self, day):
        """Gives the true likes per list, and the share of the lists that has each item."""
        world = self.audience.world
        events, likes, lists = [], 0.0, np.zeros(len(world.born))
        with Server(self.mtps, self.folder, self.logs_lists) as server:
            for now, user in world.visits_on(day):
                answer, items = self.ask(server, now, user)
                likes += self.audience.true_likes(user, items)
                lists[items] += 1
                for time, item, kind in self.audience.look_at(now, user, items):
                    events.append((time, user, item, kind, answer.get("request_id")))
        self.write_events(day, sorted(events))
        self.write_items(day + 1)
        self.learn()
        return likes / world.n_users, lists / world.n_users

    def preview(self, day, explore):
        """Gives the true likes per list that the day would have with this exploration. Nobody sees these lists."""
        asking = copy.copy(self)
        asking.explore = explore
        with Server(self.mtps, self.folder, False) as server:
            lists = [(user, asking.ask(server, now, user)[1]) for now, user in self.audience.world.visits_on(day)]
        return np.mean([self.audience.true_likes(user, items) for user, items in lists])
