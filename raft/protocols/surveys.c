#include "raft/protocols/surveys.h"

#include <stdio.h>

/* Round trips added to the timeout. A large report takes several, because of TCP slow start. */
#define ROUND_TRIPS 3u

static struct member_survey *survey_of(struct link *link)
{
    return link == NULL ? NULL : CONTAINER_OF(link, struct member_survey, base.message.link);
}

void surveys_init(struct surveys *surveys, const struct surveys_options *options)
{
    surveys->options = *options;
    surveys->next_number = options->first_number;
    queue_init(&surveys->open);
}

static void finish(struct surveys *surveys, struct member_survey *survey)
{
    queue_remove(&survey->base.message.link);
    survey->base.status = STATUS_OK;
    surveys->options.answer(surveys->options.data, &survey->base);
}

static void finish_if_complete(struct surveys *surveys, struct member_survey *survey)
{
    for (unsigned i = 0; i < survey->n_members; i++) {
        if (survey->members[i].is_awaited) {
            return;
        }
    }
    finish(surveys, survey);
}

static struct survey_member *add_member(struct member_survey *survey, uint64_t id, const char *name)
{
    struct survey_member *member = &survey->members[survey->n_members++];

    *member = (struct survey_member){.id = id};
    (void)snprintf(member->name, sizeof member->name, "%s", name); /* Cannot be truncated. */
    return member;
}

static void allow_for_distance(struct member_survey *survey, uint64_t round_trip_ms)
{
    uint64_t known_ms = round_trip_ms == UINT64_MAX ? 0 : round_trip_ms;
    uint64_t wait_ms = LIMIT_SURVEY_WAIT_MS + ROUND_TRIPS * known_ms;

    if (wait_ms > survey->wait_ms) {
        survey->wait_ms = wait_ms;
    }
}

void surveys_add(struct surveys *surveys, struct member_survey *survey, const char *name,
                 const struct node_status *status, uint64_t now_ms)
{
    const struct surveys_options *options = &surveys->options;
    const struct frame ask = {
        .type = FRAME_SURVEY_ASK,
        .survey = {.number = surveys->next_number++, .question = survey->question},
    };

    survey->number = ask.survey.number;
    survey->base.submitted_ms = now_ms;
    survey->wait_ms = LIMIT_SURVEY_WAIT_MS;
    survey->n_members = 0;
    options->report(options->data, &survey->question,
                    &add_member(survey, status->id, name)->report);
    for (unsigned i = 0; i < status->n_members; i++) {
        const struct node_member *other = &status->members[i];

        if (other->id != status->id) {
            struct survey_member *member = add_member(survey, other->id, other->name);

            member->is_awaited = options->send(options->data, other->id, &ask);
            if (member->is_awaited) {
                allow_for_distance(survey, other->round_trip_ms);
            }
        }
    }
    queue_push(&surveys->open, &survey->base.message.link);
    finish_if_complete(surveys, survey);
}

static void on_ask(const struct surveys *surveys, uint64_t peer, const struct frame_survey *ask)
{
    struct frame answer = {.type = FRAME_SURVEY_ANSWER, .survey.number = ask->number};
    struct buffer report = BUFFER_EMPTY;

    surveys->options.report(surveys->options.data, &ask->question, &report);
    answer.survey.report = buffer_slice(&report);
    /* If the answer is lost, the requesting node lists this node as missing. */
    (void)surveys->options.send(surveys->options.data, peer, &answer);
    buffer_close(&report);
}

static void on_answer(struct surveys *surveys, uint64_t peer, const struct frame_survey *answer)
{
    struct member_survey *survey = survey_of(queue_first(&surveys->open));

    while (survey != NULL && survey->number != answer->number) {
        survey = survey_of(queue_next(&surveys->open, &survey->base.message.link));
    }
    for (unsigned i = 0; survey != NULL && i < survey->n_members; i++) {
        struct survey_member *member = &survey->members[i];

        if (member->id == peer && member->is_awaited) {
            member->is_awaited = false;
            buffer_append_slice(&member->report, answer->report);
            finish_if_complete(surveys, survey);
            return;
        }
    }
}

void surveys_frame(struct surveys *surveys, uint64_t peer, const struct frame *frame)
{
    if (frame->type == FRAME_SURVEY_ASK) {
        on_ask(surveys, peer, &frame->survey);
    } else {
        on_answer(surveys, peer, &frame->survey);
    }
}

void surveys_expire(struct surveys *surveys, uint64_t now_ms)
{
    struct member_survey *survey;

    while ((survey = survey_of(queue_first(&surveys->open))) != NULL &&
           now_ms - survey->base.submitted_ms >= survey->wait_ms) {
        finish(surveys, survey);
    }
}
