/* Timers. */
#include <saTmr.h>
#include "check.h"

static SaUint64T last_count;

static void on_expiry(SaTmrTimerIdT timer, const void *data, SaUint64T count)
{
	TRUE(timer != 0 && data == &last_count);
	last_count = count;
}

LIFE_CYCLE(Tmr, 'A', 1)

int main(void)
{
	SaTmrCallbacksT callbacks = { on_expiry };
	SaVersionT version = { 'A', 1, 1 };
	SaTmrTimerAttributesT once = { SA_TIME_DURATION, 20 * MILLISECOND, 0 }, found;
	SaTmrTimerAttributesT hourly = { SA_TIME_DURATION, SA_TIME_ONE_HOUR, SA_TIME_ONE_HOUR };
	SaTmrTimerAttributesT often = { SA_TIME_DURATION, 0, MILLISECOND }, past = { SA_TIME_ABSOLUTE, 1, 1 };
	SaTmrHandleT handle;
	SaTmrTimerIdT timer;
	SaSelectionObjectT descriptor;
	SaTimeT start, now, left;
	void *data;

	life_cycle();
	OK(saTmrInitialize(&handle, &callbacks, &version));
	OK(saTmrSelectionObjectGet(handle, &descriptor));
	OK(saTmrTimerStart(handle, &once, &last_count, &timer, &start));
	TRUE(is_readable(descriptor, -1));
	OK(saTmrDispatch(handle, SA_DISPATCH_ALL));
	OK(saTmrTimeGet(handle, &now));
	TRUE(last_count == 1 && now - start >= 20 * MILLISECOND && !is_readable(descriptor, 0));
	FAILS(NOT_EXIST, saTmrPeriodicTimerSkip(handle, timer));
	OK(saTmrTimerCancel(handle, timer, &data));
	TRUE(data == &last_count);
	FAILS(NOT_EXIST, saTmrTimerCancel(handle, timer, &data));

	OK(saTmrTimerStart(handle, &hourly, &last_count, &timer, &start));
	OK(saTmrPeriodicTimerSkip(handle, timer));
	OK(saTmrTimerRemainingTimeGet(handle, timer, &left));
	TRUE(left > SA_TIME_ONE_HOUR && left <= 2 * SA_TIME_ONE_HOUR);
	FAILS(INVALID_PARAM, saTmrTimerReschedule(handle, timer, &once, &now));
	FAILS(INVALID_PARAM, saTmrTimerReschedule(handle, timer, &past, &now));
	OK(saTmrTimerReschedule(handle, timer, &often, &now));
	OK(saTmrTimerAttributesGet(handle, timer, &found));
	EQUAL(found.timerPeriodDuration, MILLISECOND);
	for (int count = 2; count < 5; count++) {
		OK(saTmrDispatch(handle, SA_DISPATCH_ONE));
		EQUAL(last_count, count);
	}
	OK(saTmrClockTickGet(handle, &left));
	TRUE(left > 0);
	return passed();
}
