/* Wraps the LMDB calls that can crash on a damaged page, so that a thread-local flag is set
 * while they run. The signal handler reads the flag through store_is_following_pages(), to
 * distinguish a damaged file from a bug elsewhere. */
#ifndef HOLDFAST_STORAGE_PAGE_CALLS_H
#define HOLDFAST_STORAGE_PAGE_CALLS_H

#include <signal.h>

#include <lmdb.h>

extern _Thread_local volatile sig_atomic_t page_call_is_running;

static inline int page_call_end(int rv)
{
    page_call_is_running = 0;
    return rv;
}

#define PAGE_CALL(call) (page_call_is_running = 1, page_call_end(call))

#define mdb_cursor_del(...)  PAGE_CALL(mdb_cursor_del(__VA_ARGS__))
#define mdb_cursor_get(...)  PAGE_CALL(mdb_cursor_get(__VA_ARGS__))
#define mdb_cursor_open(...) PAGE_CALL(mdb_cursor_open(__VA_ARGS__))
#define mdb_cursor_put(...)  PAGE_CALL(mdb_cursor_put(__VA_ARGS__))
#define mdb_dbi_open(...)    PAGE_CALL(mdb_dbi_open(__VA_ARGS__))
#define mdb_del(...)         PAGE_CALL(mdb_del(__VA_ARGS__))
#define mdb_env_open(...)    PAGE_CALL(mdb_env_open(__VA_ARGS__))
#define mdb_get(...)         PAGE_CALL(mdb_get(__VA_ARGS__))
#define mdb_put(...)         PAGE_CALL(mdb_put(__VA_ARGS__))
#define mdb_stat(...)        PAGE_CALL(mdb_stat(__VA_ARGS__))
#define mdb_txn_commit(...)  PAGE_CALL(mdb_txn_commit(__VA_ARGS__))

#endif
