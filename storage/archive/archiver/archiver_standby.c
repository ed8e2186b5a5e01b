/* The archiver's work while another node writes the chain. This node tracks the chain's end, so
 * that its journal retains only the entries after it, and takes over if the chain falls behind. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/os/clock.h"
#include "base/os/log.h"
#include "storage/archive/archiver/archiver_private.h"

/* How long a takeover lasts before this node checks again whether the other node writes. */
#define STAND_IN_FOR_MS 600000U
/* Interval between reloads of the whole catalog, in multiples of schedule.stand_in_ms. */
#define RELOAD_PERIODS 5U

void archiver_hand_over(struct archiver *archiver)
{
    struct error error;

    if (archiver_take_last_turn(archiver, &error) != STATUS_OK) {
        log_info("archive",
                 "handing over to another node without a last incremental backup repository=%s: %s",
                 archiver->status.url, error.text);
    }
}

static uint64_t lag_ms(const struct archiver *archiver)
{
    return archiver->lag.since_ms == 0 ? 0 : clock_ms() - archiver->lag.since_ms;
}

/* True if listing only the new backups is enough. A directory is always reloaded in full, because
 * any listing walks all of it anyway, and costs no request fees. */
static bool may_follow_end(const struct archiver *archiver)
{
    return archiver->n_retries == 0 && clock_ms() < archiver->reload_due_ms &&
           repository_path(archiver->repository) == NULL;
}

/* Take over if the chain lags too far. The other node may be unable to reach the repository, or
 * unaware that it is the writer. It is harmless if both nodes write for a while. */
static enum status check_writer(struct archiver *archiver, struct error *error)
{
    const uint64_t period_ms = archiver->options.schedule.stand_in_ms;
    /* Add jitter, so that the nodes do not all take over at once. */
    const uint64_t most_ms = period_ms + (uint64_t)rand_r(&archiver->random) % (period_ms / 4 + 1);
    enum status status;

    if (may_follow_end(archiver)) {
        status = archiver_follow_end(archiver, error);
        if (status == STATUS_OK ? lag_ms(archiver) < most_ms : status != STATUS_MISMATCH) {
            return status;
        }
    }
    archiver->reload_due_ms = clock_ms() + RELOAD_PERIODS * period_ms;
    status = archiver_load_catalog(archiver, error);
    if (status == STATUS_OK && lag_ms(archiver) >= most_ms) {
        archiver->stand_in_until_ms = clock_ms() + STAND_IN_FOR_MS;
        log_warn("archive",
                 "taking over archiving from a node that is falling behind repository=%s "
                 "behind_ms=%" PRIu64,
                 archiver->status.url, lag_ms(archiver));
    }
    return status;
}

enum status archiver_watch_other(struct archiver *archiver, struct error *error)
{
    enum status status;

    chain_state_note(&archiver->chain, CHAIN_FORGOTTEN);
    /* Forget failed jobs, because retrying them is now up to the writer. */
    archiver->jobs.test_failure[0] = '\0';
    archiver->jobs.full_failure[0] = '\0';
    archiver->marks.was_full = false;
    archiver->marks.skips_delay = false;
    archiver_give_up_merge(archiver);
    /* Skip the check until it is due, unless the last iteration failed: returning STATUS_OK
     * without a check would then be logged as a recovery. */
    if (archiver->n_retries == 0 && clock_ms() < archiver->watch_due_ms) {
        return STATUS_OK;
    }
    archiver->watch_due_ms = clock_ms() + archiver->options.schedule.stand_in_ms / 4;
    archiver->known_index = 0; /* Disable the detection of lost backups, which the writer does. */
    status = check_writer(archiver, error);
    archiver->known_index = 0;
    /* Force a catalog reload before this node writes: the other node keeps changing the chain. */
    chain_state_note(&archiver->chain, CHAIN_FORGOTTEN);
    return status == STATUS_OK ? archiver_forecast(archiver, error) : status;
}
