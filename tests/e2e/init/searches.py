"""searches.py LISTS LENGTH USERS COLUMN[=NAME]...: prints six days of searches for hotels."""

import random
import sys


def rows(n_lists, length, n_users):
    draw = random.Random(1)
    for n in range(n_lists):
        town = draw.randrange(40)
        search = {
            "search_id": n,
            "user_id": f"u{draw.randrange(n_users)}",
            "time": 1700000007 + 6 * 86400 // n_lists * n + draw.randrange(60),
            "days": draw.randrange(90),
            "budget": 50 * int(draw.expovariate(1 / 30)),
            "town": f"t{town}",
        }
        places = draw.sample(range(1, max(length, 5) + 1), length)
        for position, k in zip(places, draw.sample(range(length + 3), length), strict=True):
            hotel = 40 * k + town
            click = town == k == 0 or draw.random() < 0.3 / position
            booking = click and draw.random() < 0.5
            yield search | {
                "hotel_id": f"h{hotel}",
                "offer_id": f"o{n // 10}-{k}",
                "stars": hotel % 7,
                "position": position,
                "click": int(click),
                "booking": int(booking),
                "photos": int(click and draw.random() < 0.5),
                "booking_no": n if booking else -1,
                "profile": int(draw.random() < 0.05 + 0.4 * click),
                "seconds": (7 * n + 13 * k) % 40 + 15 * click,
                "clicked_before": int((n + k) % 10 < 1 + 4 * click),
                "day": 10 * n // n_lists,
                "paid": 50 + hotel % 9 if click else "",
                "revenue": booking * draw.randrange(50, 500),
                "upgrade": int(hotel % 7 == 6 and draw.random() < 0.2),
                "share": int(n % 50 == 0 and position == 1),
            }


columns = [column.split("=") for column in sys.argv[4:]]
print(*(column[-1] for column in columns), sep=",")
for row in rows(*map(int, sys.argv[1:4])):
    print(*(row[column[0]] for column in columns), sep=",")
