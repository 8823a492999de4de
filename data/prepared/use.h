/* What the rows of a source are read for. That decides which of them are selected. */
#ifndef MTPS_DATA_PREPARED_USE_H
#define MTPS_DATA_PREPARED_USE_H

enum use { USE_TRAIN, USE_EVAL, USE_VALID, USE_INPUT };

#endif
