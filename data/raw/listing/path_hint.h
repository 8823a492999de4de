/* The hint in the error for a missing file. A command that has changed its working directory replaces this text. */
#ifndef MTPS_DATA_RAW_LISTING_PATH_HINT_H
#define MTPS_DATA_RAW_LISTING_PATH_HINT_H

#define PATH_HINT_RELATIVE "paths are relative to the current directory"

#endif
