#include "common/remote/aws_profile.h"

#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/file.h"
#include "common/remote/environment.h"

#define BLANKS " \t"
#define REGION_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

enum { MOST_CONFIG_BYTES = 16 << 20 };

static char region[64];

/* Moves *at past blanks and the word, if the word comes next. */
static bool take(const char **at, const char *word)
{
    const char *next = *at + strspn(*at, BLANKS);
    if (strncmp(next, word, strlen(word)) != 0) return false;
    *at = next + strlen(word);
    return true;
}

/* Whether a heading, which follows a '[', names the profile. Only the default profile may go without the word
 * "profile". */
static bool names_profile(const char *heading, const char *profile)
{
    if (!take(&heading, "profile ") && strcmp(profile, "default") != 0) return false;
    return take(&heading, profile) && take(&heading, "]");
}

struct text aws_profile_find_region(const char *config, const char *profile)
{
    bool is_in_profile = false;
    for (const char *at = config; *at; at += strspn(at, "\n")) {
        if (take(&at, "[")) {
            is_in_profile = names_profile(at, profile);
        } else if (is_in_profile && take(&at, "region") && take(&at, "=")) {
            at += strspn(at, BLANKS "\"'");
            return (struct text){at, strspn(at, REGION_CHARACTERS)};
        }
        at += strcspn(at, "\n");
    }
    return (struct text){config, 0};
}

static void read_region(void)
{
    const char *home = remote_variable("HOME", NULL);
    const char *path = remote_variable("AWS_CONFIG_FILE", NULL);
    const char *profile = remote_variable("RCLONE_S3_PROFILE", NULL);
    char usual_path[PATH_MAX], *config;
    size_t n;
    if (!path && !home) return;
    if (!path) {
        snprintf(usual_path, sizeof usual_path, "%s/.aws/config", home);
        path = usual_path;
    }
    if (!profile) profile = remote_variable("AWS_PROFILE", "AWS_DEFAULT_PROFILE");
    if (file_read_all(path, &config, &n, MOST_CONFIG_BYTES, NULL) != ST_OK) return;
    const struct text found = aws_profile_find_region(config, profile ? profile : "default");
    if (found.n < sizeof region) memcpy(region, found.s, found.n);
    mem_free(config);
}

const char *aws_profile_region(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, read_region);
    return *region ? region : NULL;
}
