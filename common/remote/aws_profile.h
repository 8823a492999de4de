/* The region of the user's profile in ~/.aws/config. rclone takes its keys from that profile, but
 * not its region, and would sign every request for us-east-1. */
#ifndef MTPS_REMOTE_AWS_PROFILE_H
#define MTPS_REMOTE_AWS_PROFILE_H

#include "common/base/text/text.h"

/* Returns the region of the user's AWS profile, or NULL if the file or the profile has none. The file is read once.
 * Thread-safe. */
const char *aws_profile_region(void);

/* Finds a profile's region in the text of such a file. The result points into the text, and has
 * only letters, digits, '-' and '_'. It is empty if there is none. */
struct text aws_profile_find_region(const char *config, const char *profile);

#endif
