/* Containers and permissions may forbid shared memory in many ways. So a rank tests it, by reading a number that the
 * other rank has put there. */
#include "common/net/identity.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"

void identity_make(struct identity *id, struct shared_out *trial)
{
    struct stat st;
    memset(id, 0, sizeof *id);
    gethostname(id->host, sizeof id->host - 1);
    id->pid = (uint64_t)getpid();
    FILE *boot = fopen("/proc/sys/kernel/random/boot_id", "r");
    if (boot && !fgets(id->boot, sizeof id->boot, boot)) id->boot[0] = '\0';
    if (boot) fclose(boot);
    if (stat("/proc/self/ns/pid", &st) == 0) id->pid_namespace = (uint64_t)st.st_ino;
    id->secret = (uint64_t)(1e9 * clock_unix_seconds()) ^ id->pid << 40;
    const struct piece piece = {&id->secret, sizeof id->secret};
    const struct pieces all = {&piece, 1};
    const struct message_writer w = transport_writer(&all);
    if (!shared_write(trial, &w, &id->note)) id->note.capacity = 0;
}

bool identity_same_host(const struct identity *a, const struct identity *b)
{
    return !strcmp(a->host, b->host) && !strcmp(a->boot, b->boot) && a->pid_namespace == b->pid_namespace;
}

bool identity_can_read(const struct identity *id)
{
    struct shared_in in = {0};
    const unsigned char *data;
    struct error err;
    bool ok = id->note.capacity && shared_read(&in, (long)id->pid, &id->note, sizeof id->secret, &data, &err) == ST_OK;
    ok = ok && !memcmp(data, &id->secret, sizeof id->secret);
    shared_in_close(&in);
    return ok;
}
