/* The memory that an embedding row takes at a server beside its floats, for estimates. */
#ifndef MTPS_BASE_ROW_BYTES_H
#define MTPS_BASE_ROW_BYTES_H

enum { ROW_OVERHEAD_BYTES = 29 }; /* a row's header, and its part of the index */

#endif
