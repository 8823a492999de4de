"""many_models.py N: replaces a model in this process again and again, and watches the resident memory."""

import sys
from concurrent.futures import ThreadPoolExecutor

import mtps_infer
from many_versions import N_CLIENTS, is_flat, resident_mib


def rank(model):
    return model.rank({"user": "u1"}, list(range(200)), by="click", top_k=5)


def main(n_versions):
    model, held = mtps_infer.Model("exported"), []
    with ThreadPoolExecutor(N_CLIENTS) as pool:
        for _ in range(n_versions):
            assert list(pool.map(rank, [model] * N_CLIENTS)) == [rank(model)] * N_CLIENTS
            with model as earlier:
                model = mtps_infer.Model("exported", earlier=earlier)
            held.append(resident_mib("self"))
    return is_flat(held)


if __name__ == "__main__":
    sys.exit(not main(int(sys.argv[1])))
