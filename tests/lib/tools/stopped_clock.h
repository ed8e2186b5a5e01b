/* For tests of a command's time limit: a clock that moves only when the command waits.
 *
 * It moves when the command sleeps, and when a request gets no answer. An answer takes no time,
 * however busy the machine is. The program is linked with $(STOPPED_CLOCK), see tools/Makefile.inc.
 */
#ifndef HOLDFAST_TESTS_STOPPED_CLOCK_H
#define HOLDFAST_TESTS_STOPPED_CLOCK_H

/* Stop the clock. Request number @unanswered from now on (the first is 1; 0: none) is one that the
 * server does not answer, and so runs into its real time limit. */
void stopped_clock_begin(unsigned unanswered);

/* Use the real clock again. */
void stopped_clock_end(void);

#endif
