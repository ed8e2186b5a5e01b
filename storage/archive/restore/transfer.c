#include "storage/archive/restore/transfer.h"

#include <stdlib.h>

#include "base/core/memory.h"

struct erased_user {
    struct slice ns;
    struct slice id;
    uint64_t last_ms; /* Time of the user's last erasure. */
};

/* Each user occurs once, in the order of compare_users(). */
struct erased_users {
    struct erased_user *list;
    size_t n;
};

static int compare_users(const void *first, const void *second)
{
    const struct erased_user *a = first;
    const struct erased_user *b = second;
    const int order = slice_compare(a->ns, b->ns);

    return order != 0 ? order : slice_compare(a->id, b->id);
}

static void merge_duplicates(struct erased_users *users)
{
    size_t n_kept = 0;

    for (size_t i = 0; i < users->n; i++) {
        const struct erased_user *user = &users->list[i];

        if (n_kept == 0 || compare_users(&users->list[n_kept - 1], user) != 0) {
            users->list[n_kept++] = *user;
        } else if (user->last_ms > users->list[n_kept - 1].last_ms) {
            users->list[n_kept - 1].last_ms = user->last_ms;
        }
    }
    users->n = n_kept;
}

static struct erased_users list_erased_users(const struct later *later)
{
    size_t n;
    struct later_change *changes = later_list(later, &n);
    struct erased_users users = {.list = memory_new_zeroed(n + 1, sizeof *users.list)};

    for (size_t i = 0; i < n; i++) {
        if (changes[i].kind == LATER_ERASURE) {
            users.list[users.n++] = (struct erased_user){
                changes[i].name, later_operation(&changes[i]).erasure.user_id, changes[i].time_ms};
        }
    }
    free(changes);
    qsort(users.list, users.n, sizeof *users.list, compare_users);
    merge_duplicates(&users);
    return users;
}

static bool was_erased_since(const struct erased_users *users, struct slice ns, struct slice id,
                             uint64_t time_ms)
{
    const struct erased_user wanted = {.ns = ns, .id = id};
    const struct erased_user *found =
        bsearch(&wanted, users->list, users->n, sizeof wanted, compare_users);

    return found != NULL && found->last_ms >= time_ms;
}

static bool is_same_session(const struct later_transfer *a, const struct later_transfer *b)
{
    return slice_equals(a->ns, b->ns) && slice_equals(a->session_id, b->session_id);
}

struct transfer_conflict *transfer_list_conflicts(const struct later *later, size_t *n)
{
    const struct erased_users users = list_erased_users(later);
    size_t n_transfers;
    struct later_transfer *transfers = later_list_transfers(later, &n_transfers);
    struct transfer_conflict *conflicts = memory_new_zeroed(n_transfers + 1, sizeof *conflicts);

    *n = 0;
    for (size_t i = 0; i < n_transfers; i++) {
        const struct later_transfer *transfer = &transfers[i];
        /* An erasure takes time, so a transfer can also save a session just after its request. */
        const bool is_deleted = was_erased_since(&users, transfer->ns, transfer->from_user, 0);

        if (!is_deleted &&
            !was_erased_since(&users, transfer->ns, transfer->to_user, transfer->time_ms)) {
            continue;
        }
        if (*n == 0 || !is_same_session(&conflicts[*n - 1].transfer, transfer)) {
            ++*n;
        }
        conflicts[*n - 1] =
            (struct transfer_conflict){is_deleted ? TRANSFER_DELETED : TRANSFER_KEPT, *transfer};
    }
    free(transfers);
    free(users.list);
    return conflicts;
}
