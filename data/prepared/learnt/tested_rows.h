/* Keeps test and validation rows out of training, if the training files contain the rows of data.eval or of the
 * validation files too.
 *
 * They are found in the same way as learnt rows (overlap.h): by their files and `where`, and by a sample of
 * fingerprints, which also recognises rows that were copied to other files. A row stays in training if it is only
 * possibly a test row. If hardly any training rows would be left, the user means to test on the training rows, and
 * all stay. */
#ifndef MTPS_DATA_PREPARED_LEARNT_TESTED_ROWS_H
#define MTPS_DATA_PREPARED_LEARNT_TESTED_ROWS_H

#include "data/prepared/learnt/record.h"

/* The array of a checkpoint, of type DTYPE_U8, that has the bytes of tested_rows_pack(). */
#define TESTED_ROWS_ARRAY "tested_rows"

/* The data sets of a training. All but the first may be NULL, and none has an open scan. */
struct training_sets {
    struct dataset *train, *valid, *eval;
};

/* Collective. Leaves out of the training rows those that are also test rows, and likewise out of validation rows
 * that are a fraction of the training files. data.one_pass cannot do that, and gives ST_USAGE if its files include
 * test files. */
enum status tested_rows_leave_out(struct training_sets sets, struct error *err) MUST_USE;
/* Leaves out of training the same test rows as the checkpoint's run did, even if the test data has changed since.
 * Collective; `ckpt` is read only at the leader. */
enum status tested_rows_restore(struct training_sets sets, struct ckpt *ckpt, struct error *err) MUST_USE;
/* Packs, for a checkpoint, which rows of the training files are left out because they are test rows too. Appends
 * nothing if there are none. */
void tested_rows_pack(const struct dataset *train, struct buffer *out);

#endif
