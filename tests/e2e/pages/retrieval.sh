# docs/serve/retrieval.md: the hot start loads the ranking model and adds the task.
# shellcheck shell=bash
before() { few_rows; }

after() {
    check "the new model has both sides" grep -q retrieve/item runs/both/model.json
}
