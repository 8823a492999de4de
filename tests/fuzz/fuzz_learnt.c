/* The arrays `learnt` and `learnt_periods` of a checkpoint. Bytes that are accepted can be handed on, and what is packed
 * from them is accepted again. */
#include <stdlib.h>

#include "data/prepared/learnt/record.h"
#include "tests/fuzz/fuzz.h"

static void use(struct learnt *l)
{
    struct learnt *copy;
    struct buffer bytes = {0};
    struct error err;
    for (size_t i = 0; i < l->n_files; i++) FUZZ_CHECK(l->files[i].split < l->n_splits);
    FUZZ_CHECK(learnt_hand_on_files(l, 0, &err) == ST_OK);
    FUZZ_CHECK(learnt_hand_on_samples(l, &err) == ST_OK);
    learnt_pack(l, &bytes);
    struct unpacker u = unpacker_of(&bytes);
    FUZZ_CHECK(learnt_create(&copy, &err) == ST_OK);
    FUZZ_CHECK(learnt_unpack(copy, &u, &err) == ST_OK);
    FUZZ_CHECK(!u.left && copy->n_earlier == l->n_files);
    FUZZ_CHECK(copy->n_earlier_samples == l->n_samples);
    learnt_destroy(copy);
    buffer_close(&bytes);
}

static void use_periods(struct learnt *l)
{
    struct task_cfg task = {.name = "click"};
    const struct settings s = {.tasks = &task, .n_tasks = 1};
    struct learnt_slots copy = {0};
    struct buffer bytes = {0};
    struct error err;
    learnt_hand_on_periods(l, true, true);
    FUZZ_CHECK(slots_set_tasks(&l->before, &s, &err) == ST_OK);
    slots_compact(&l->before);
    slots_pack(&l->before, &bytes);
    struct unpacker u = unpacker_of(&bytes);
    FUZZ_CHECK(slots_unpack(&u, &copy, &err) == ST_OK && !u.bad && !u.left);
    slots_close(&copy);
    buffer_close(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char *aligned = fuzz_text(data, n);
    struct unpacker u = {aligned, n, false};
    struct learnt *l;
    struct error err;
    FUZZ_CHECK(learnt_create(&l, &err) == ST_OK);
    if (learnt_unpack(l, &u, &err) == ST_OK) use(l);
    u = (struct unpacker){aligned, n, false};
    if (learnt_unpack_periods(l, u, &err) == ST_OK) use_periods(l);
    learnt_destroy(l);
    free(aligned);
    return 0;
}
