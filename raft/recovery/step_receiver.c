#include "raft/recovery/step_receiver.h"

#define SILENCE_MS 30000u

void step_trend_note(struct step_trend *trend, uint64_t missing_steps, uint64_t now_ms)
{
    if (trend->missing_steps == 0 || now_ms - trend->since_ms >= STEP_TREND_MS) {
        trend->is_growing = trend->missing_steps != 0 && missing_steps > trend->missing_steps;
        trend->missing_steps = missing_steps;
        trend->since_ms = now_ms;
    }
}

static void ask_after(struct step_receiver *receiver, uint64_t index)
{
    const struct frame frame = {.type = FRAME_STEPS_ASK, .steps.after = index};

    receiver->asked_after = index;
    donor_link_send(receiver->link, &frame);
    donor_link_await(receiver->link, SILENCE_MS);
}

void step_receiver_ask(struct step_receiver *receiver)
{
    ask_after(receiver, catch_up_index(receiver->catch_up));
}

enum status step_receiver_take(struct step_receiver *receiver, const struct frame_steps *answer,
                               uint64_t now_ms, struct error *error)
{
    uint64_t last_index;
    enum status status;
    bool has_more;

    if (answer->after != receiver->asked_after) {
        return error_set(error, STATUS_CORRUPT, "received log entries that were not requested");
    }
    if (answer->status != STATUS_OK) {
        return error_set(error, STATUS_NOT_FOUND, "%.*s", (int)answer->reason.size,
                         (const char *)answer->reason.data);
    }
    status = catch_up_check(answer->steps, answer->after, &last_index, error);
    if (status != STATUS_OK) {
        return status;
    }
    if (answer->steps.size == 0) {
        return STATUS_END;
    }
    has_more = last_index < answer->last_index;
    receiver->missing_steps = (has_more ? answer->last_index : last_index) - answer->after;
    step_trend_note(&receiver->trend, receiver->missing_steps, now_ms);
    receiver->bytes += answer->steps.size;
    if (has_more) {
        ask_after(receiver, last_index); /* Fetch the next batch while this one executes. */
    }
    status = catch_up_execute(receiver->catch_up, answer->steps, error);
    if (status != STATUS_OK) {
        return status;
    }
    donor_link_await(receiver->link, SILENCE_MS);
    return has_more ? STATUS_OK : STATUS_END;
}

void step_receiver_progress(const struct step_receiver *receiver, struct state_progress *progress)
{
    *progress = (struct state_progress){0};
    if (receiver->missing_steps > 0 && donor_link_donor(receiver->link) != 0) {
        progress->donor = donor_link_donor(receiver->link);
        progress->bytes = receiver->bytes;
        progress->missing_steps = receiver->missing_steps;
        progress->is_falling_behind = receiver->trend.is_growing;
    }
}
