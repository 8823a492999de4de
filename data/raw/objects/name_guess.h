/* Guesses the names that a writer will use next in a folder. rclone cannot list a folder from some
 * name on, so in a folder that is too large to list often, these are asked for one by one. */
#ifndef MTPS_DATA_RAW_OBJECTS_NAME_GUESS_H
#define MTPS_DATA_RAW_OBJECTS_NAME_GUESS_H

#include "data/raw/objects/object_tree.h"

enum { GUESS_NAME = 256, MOST_GUESSES = 12 };

struct name_guess {
    char name[GUESS_NAME];
    bool is_folder;
};

/* Guesses the next names in a folder, the likeliest first, and returns their number; 0 for random names. Names that
 * differ only in their digits are a series, which goes on like its last two: as a date and time, or as a number. */
size_t name_guess(const struct object_folder *f, struct name_guess out[MOST_GUESSES]);

#endif
