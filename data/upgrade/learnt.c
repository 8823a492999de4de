#include "data/upgrade/learnt.h"

#include "data/prepared/learnt/slots.h"

/* A slot of format 1 ends after SLOT_SUMS. Its counts and sketches become zeros. */
static void convert_list(struct unpacker *u, size_t width, struct buffer *out)
{
    const struct text list = unpack_text(u);
    const size_t stored = sizeof(struct learnt_slot) + 2 * width * sizeof(uint64_t), lacking = (SLOT_LISTS - 1) * width;
    u->bad |= list.n % stored != 0;
    pack_u64(out, list.n / stored * (stored + lacking * sizeof(uint64_t)));
    for (size_t at = 0; !u->bad && at < list.n; at += stored) {
        pack(out, list.s + at, stored);
        for (size_t i = 0; i < lacking; i++) pack_u64(out, 0);
    }
}

enum status upgrade_periods(struct unpacker *u, struct buffer *room, struct error *err)
{
    struct unpacker old = *u;
    if (unpack_u64(&old) != 1) return ST_OK;
    pack_u64(room, 2);
    for (size_t record = 0; record < 2; record++) {
        const struct text tasks = unpack_text(&old);
        pack_text(room, tasks.s, tasks.n);
        for (size_t list = 0; list < 2; list++) convert_list(&old, 1 + tasks.n / sizeof(uint64_t), room);
        const uint64_t chunk_bytes = 0, chunk_level = 0, rest[] = {chunk_bytes, chunk_level, SLOT_RULES_FIRST};
        pack(room, rest, sizeof rest);
    }
    pack(room, old.at, old.left);
    *u = (struct unpacker){room->text, room->n, old.bad};
    return packed_status(room, "the record of learnt files", err);
}
