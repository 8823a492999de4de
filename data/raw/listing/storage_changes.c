/* Detects changes in the folders of a followed log: with inotify for local files, and by polling each prefix in
 * object storage. */
#include <math.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/remote/remote.h"
#include "data/raw/listing/storage.h"
#include "data/raw/objects/object_patience.h"
#include "data/raw/objects/prefix_watch.h"

/* The numbers that storage_changes_add() returns for remote folders, in place of an inotify watch. There are two,
 * because an object in a store appears complete, like a renamed file, while a file on HDFS or another remote file
 * system is visible while it is still being written. */
enum { FOLDER_OF_OBJECTS = -2, FOLDER_OF_REMOTE_FILES = -3 };
static const double FIRST_LOOK_SECONDS = 10;

struct storage_changes {
    int events, interrupt; /* an inotify descriptor, which may be -1, and an eventfd */
    struct key_set heard;  /* the changes reported so far, each as a hash of its kind, its folder and the file's name */

    double poll_seconds;
    int prefix_changed; /* an eventfd that the watches of object stores signal */
    struct prefix_watch **prefixes;
    size_t n_prefixes, capacity;
    atomic_bool is_interrupted;
    _Atomic enum object_follower follower;
};

enum status storage_changes_open(double poll_seconds, struct storage_changes **out, struct error *err)
{
    struct storage_changes *c = *out = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, "the followed folder", sizeof *c);
    c->events = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    c->interrupt = eventfd(0, EFD_CLOEXEC);
    c->prefix_changed = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    c->poll_seconds = poll_seconds;
    if (c->interrupt >= 0 && c->prefix_changed >= 0) return ST_OK;
    file_error(ST_IO, err, "cannot be watched", "the followed folder");
    storage_changes_close(c);
    *out = NULL;
    return ST_IO;
}

void storage_changes_close(struct storage_changes *c)
{
    if (!c) return;
    for (size_t i = 0; i < c->n_prefixes; i++) prefix_watch_stop(c->prefixes[i]);
    mem_free(c->prefixes);
    object_follower_change(c->follower, FOLLOWER_NONE);
    if (c->prefix_changed >= 0) close(c->prefix_changed);
    if (c->events >= 0) close(c->events);
    if (c->interrupt >= 0) close(c->interrupt);
    key_set_close(&c->heard);
    mem_free(c);
}

static void become(struct storage_changes *c, enum object_follower from, enum object_follower to)
{
    if (atomic_compare_exchange_strong(&c->follower, &from, to)) object_follower_change(from, to);
}

static enum status add_prefix(struct storage_changes *c, const char *prefix, struct error *err)
{
    TRY(ARRAY_NEED(c->prefixes, c->capacity, c->n_prefixes + 1, "followed prefixes", err));
    become(c, FOLLOWER_NONE, FOLLOWER_ACTIVE);
    if (c->is_interrupted) become(c, FOLLOWER_ACTIVE, FOLLOWER_LEAVING);
    const struct remote_patience outer =
        remote_set_patience((struct remote_patience){FIRST_LOOK_SECONDS, &c->is_interrupted});
    enum status st = prefix_watch_start(prefix, c->poll_seconds, c->prefix_changed, &c->prefixes[c->n_prefixes], err);
    remote_set_patience(outer);
    c->n_prefixes += st == ST_OK;
    return st;
}

static struct prefix_watch *watch_of(const struct storage_changes *c, const char *prefix)
{
    for (size_t i = 0; i < c->n_prefixes; i++)
        if (!strcmp(prefix_watch_prefix(c->prefixes[i]), prefix)) return c->prefixes[i];
    return NULL;
}

enum status storage_changes_follow(struct storage_changes *c, const char *path, struct error *err)
{
    if (!c || !address_is(path)) return ST_OK;
    struct prefix_watch *w = watch_of(c, path);
    if (!w) return add_prefix(c, path, err);
    const enum status st = prefix_watch_status(w, err);
    return st == ST_USAGE ? ST_IO : st;
}

bool storage_changes_has_listed(const struct storage_changes *c, const char *path)
{
    return watch_of(c, path) != NULL;
}

int storage_changes_add(struct storage_changes *c, const char *folder)
{
    const uint32_t events = IN_CREATE | IN_CLOSE_WRITE | IN_MOVED_TO | IN_ATTRIB;
    struct address_parts parts;
    if (address_is(folder) && address_parse(folder, &parts, NULL) == ST_OK)
        return parts.store == ADDRESS_HDFS || parts.store == ADDRESS_RCLONE ? FOLDER_OF_REMOTE_FILES
                                                                            : FOLDER_OF_OBJECTS;
    return c ? inotify_add_watch(c->events, folder, events) : -1;
}

static uint64_t key_of(enum storage_change change, int folder, const char *name)
{
    return hash_bytes(name, strlen(name), hash_pair(change, (uint64_t)folder));
}

enum storage_change storage_changes_of(const struct storage_changes *c, int folder, const char *name)
{
    /* Every object in a store is reported as changed. The caller then checks it again, which costs no request,
     * because the objects' states are cached (object_tree.h). */
    if (c && folder == FOLDER_OF_OBJECTS) return CHANGE_RENAMED;
    if (c && folder == FOLDER_OF_REMOTE_FILES) return CHANGE_WRITTEN;
    for (enum storage_change k = CHANGE_RENAMED; c && c->heard.n && k != CHANGE_NONE; k--)
        if (key_set_find(&c->heard, key_of(k, folder, name)) != SET_NONE) return k;
    return CHANGE_NONE;
}

void storage_changes_clear(struct storage_changes *c)
{
    key_set_clear(&c->heard);
}

bool storage_changes_await(struct storage_changes *c, double seconds)
{
    _Alignas(struct inotify_event) char events[16 << 10];
    struct pollfd fds[] = {{c->events, POLLIN, 0}, {c->interrupt, POLLIN, 0}, {c->prefix_changed, POLLIN, 0}};
    eventfd_t n_changes;
    poll(fds, 3, (int)ceil(1000 * fmin(fmax(seconds, 0), 86400)));
    if (fds[0].revents)
        for (ssize_t n; (n = read(c->events, events, sizeof events)) > 0;)
            for (const char *at = events; at < events + n;) {
                const struct inotify_event *e = (const void *)at;
                enum storage_change k = e->mask & IN_MOVED_TO ? CHANGE_RENAMED : CHANGE_WRITTEN;
                /* If memory is short, this inotify event is not recorded. The file is then found by the next listing
                 * of its folder, like one that another host has written. */
                if (e->len) key_set_add(&c->heard, key_of(k, e->wd, e->name));
                at += sizeof *e + e->len;
            }
    return (fds[2].revents && !eventfd_read(c->prefix_changed, &n_changes)) || fds[0].revents;
}

void storage_changes_interrupt(struct storage_changes *c)
{
    c->is_interrupted = true;
    become(c, FOLLOWER_ACTIVE, FOLLOWER_LEAVING);
    eventfd_write(c->interrupt, 1);
}
