// A counter for each member.
#include "cairn.h"

enum { DIGITS_MAX = 18 };

static uint64_t number(const char *digits, int size) {
    if (size < 1 || size > DIGITS_MAX) cairn_refuse(CAIRN_TEXT("not-a-number"));
    uint64_t value = 0;
    for (int i = 0; i < size; i++) {
        if (digits[i] < '0' || digits[i] > '9') cairn_refuse(CAIRN_TEXT("not-a-number"));
        value = value * 10 + (digits[i] - '0');
    }
    return value;
}

// Adds the input to the counter of the caller's member.
CAIRN_METHOD(add) {
    cairn_ids caller;
    cairn_caller(&caller);
    char input[DIGITS_MAX], digits[DIGITS_MAX];
    int input_size = cairn_input(input, sizeof input);
    int size = cairn_get(caller.member, sizeof caller.member, digits, sizeof digits);
    uint64_t sum = (size < 0 ? 0 : number(digits, size)) + number(input, input_size);
    if (sum > 1000000) cairn_refuse(CAIRN_TEXT("too-large"));

    char *end = digits + sizeof digits, *start = end;
    do *--start = '0' + sum % 10; while (sum /= 10);
    cairn_set(caller.member, sizeof caller.member, start, end - start);
    cairn_event(CAIRN_TEXT("added"), input, input_size);
    cairn_output(start, end - start);
}

CAIRN_METHOD(total) {
    cairn_ids caller;
    cairn_caller(&caller);
    char digits[DIGITS_MAX] = "0";
    int size = cairn_get(caller.member, sizeof caller.member, digits, sizeof digits);
    cairn_output(digits, size < 0 ? 1 : size);
}
