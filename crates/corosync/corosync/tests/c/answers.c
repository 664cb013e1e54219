/* What the engine answers to a C program that uses the rarer calls; every line must be the same with Debian's engine. */
#include <corosync/cfg.h>
#include <corosync/cmap.h>
#include <corosync/corotypes.h>
#include <corosync/cpg.h>
#include <corosync/votequorum.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define SAY(call) printf("%s: %d\n", #call, (int)(call))

static int told;

static void changed(cmap_handle_t handle, cmap_track_handle_t track, int32_t event, const char *key,
                    struct cmap_notify_value new_value, struct cmap_notify_value old_value, void *data)
{
    (void)handle, (void)track, (void)new_value, (void)old_value;
    /* Names of connections have numbers that differ: their last word says enough. */
    if (strstr(key, ".procname")) {
        printf("%s: event %d of %s\n", (const char *)data, event, strrchr(key, '.'));
        told++;
    }
}

/* Takes what comes, one notice for each key, until something was told. */
static void take(cmap_handle_t handle)
{
    struct pollfd ready = { .events = POLLIN };
    int before = told;
    cmap_fd_get(handle, &ready.fd);
    while (told == before) {
        if (poll(&ready, 1, 5000) != 1) {
            puts("nothing came");
            return;
        }
        cmap_dispatch(handle, CS_DISPATCH_ALL);
    }
}

static void maps(void)
{
    cmap_handle_t map, stats, other;
    cmap_track_handle_t track;
    cmap_initialize(&map);
    cmap_initialize_map(&stats, CMAP_MAP_STATS);
    for (int kinds = 0; kinds < 32; kinds++) {
        cs_error_t all = cmap_track_add(stats, NULL, kinds, changed, "", &track);
        if (all == CS_OK)
            cmap_track_delete(stats, track);
        cs_error_t own = cmap_track_add(map, NULL, kinds, changed, "", &track);
        if (own == CS_OK)
            cmap_track_delete(map, track);
        printf("track %d: %d %d\n", kinds, all, own);
    }
    SAY(cmap_set(map, "answers.text", "ab\0cd", 3, CMAP_VALUETYPE_STRING));
    SAY(cmap_set(map, "answers.text", "ab\0cd", 5, CMAP_VALUETYPE_STRING));
    SAY(cmap_inc(map, "answers.text"));
    SAY(cmap_delete(map, "answers.text"));
    SAY(cmap_set_uint8(map, "stats.answers", 1));
    SAY(cmap_delete(map, "stats.answers"));
    SAY(cmap_set_uint8(stats, "stats.clear.nothing", 1));
    SAY(cmap_set_uint8(stats, "stats.answers", 1));
    SAY(cmap_track_add(stats, "stats.ipcs.", CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_PREFIX, changed,
                       "connections", &track));
    cmap_initialize(&other);
    take(stats);
    cmap_finalize(other);
    take(stats);
    cmap_finalize(stats);
    cmap_finalize(map);
}

static void delivered(cpg_handle_t handle, const struct cpg_name *group, uint32_t node, uint32_t pid, void *message,
                      size_t length)
{
    (void)handle, (void)group, (void)pid;
    printf("%zu bytes from node %u, the last is %c\n", length, node, ((char *)message)[length - 1]);
}

static void joined(cpg_handle_t handle, const struct cpg_name *group, const struct cpg_address *members,
                   size_t member_count, const struct cpg_address *left, size_t left_count,
                   const struct cpg_address *new_ones, size_t new_count)
{
    (void)handle, (void)group, (void)members, (void)left, (void)new_ones;
    printf("%zu members, %zu left, %zu joined\n", member_count, left_count, new_count);
}

/* Messages in memory that is shared with the engine. */
static void buffers(void)
{
    cpg_handle_t handle;
    cpg_callbacks_t callbacks = { delivered, joined };
    struct cpg_name group = { 7, "answers" };
    void *buffer;
    cpg_initialize(&handle, &callbacks);
    SAY(cpg_zcb_alloc(handle, 60000, &buffer));
    memset(buffer, 'a', 60000);
    SAY(cpg_zcb_mcast_joined(handle, CPG_TYPE_AGREED, buffer, 10));
    SAY(cpg_join(handle, &group));
    cpg_dispatch(handle, CS_DISPATCH_ONE);
    ((char *)buffer)[59999] = 'z';
    SAY(cpg_zcb_mcast_joined(handle, CPG_TYPE_AGREED, buffer, 60000));
    cpg_dispatch(handle, CS_DISPATCH_ONE);
    SAY(cpg_zcb_free(handle, buffer));
    /* More buffers than the daemon has descriptors. */
    for (int count = 0; count < 1500; count++)
        cpg_zcb_alloc(handle, 100, &buffer);
    SAY(cpg_zcb_mcast_joined(handle, CPG_TYPE_AGREED, buffer, 10));
    cpg_finalize(handle);
}

static void votes(void)
{
    votequorum_handle_t handle;
    votequorum_callbacks_t none = { 0 };
    votequorum_initialize(&handle, &none);
    SAY(votequorum_setvotes(handle, 99, 1));
    SAY(votequorum_setvotes(handle, VOTEQUORUM_QDEVICE_NODEID, 0));
    votequorum_finalize(handle);
}

static void nodes(void)
{
    corosync_cfg_handle_t handle;
    corosync_cfg_callbacks_t none = { 0 };
    struct corosync_cfg_node_status_v1 status;
    corosync_cfg_initialize(&handle, &none);
    SAY(corosync_cfg_node_status_get(handle, 1, CFG_NODE_STATUS_V1, &status));
    SAY(corosync_cfg_node_status_get(handle, 99, CFG_NODE_STATUS_V1, &status));
    SAY(corosync_cfg_kill_node(handle, 99, "nobody"));
    corosync_cfg_finalize(handle);
}

int main(void)
{
    maps();
    buffers();
    votes();
    nodes();
    return 0;
}
