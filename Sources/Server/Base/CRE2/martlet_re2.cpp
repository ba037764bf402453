#include "martlet_re2.h"

#include <re2/re2.h>

struct martlet_re2 {
    RE2 re2;
};

martlet_re2 *martlet_re2_new(const uint8_t *pattern, size_t count, int64_t bytes_max) {
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_max_mem(bytes_max);
    return new martlet_re2{{re2::StringPiece(reinterpret_cast<const char *>(pattern), count), options}};
}

void martlet_re2_delete(martlet_re2 *expression) { delete expression; }

martlet_re2_error martlet_re2_error_of(const martlet_re2 *expression) {
    const std::string &argument = expression->re2.error_arg();
    auto in_part = [&](const char *reason) -> martlet_re2_error {
        return {reason, reinterpret_cast<const uint8_t *>(argument.data()), argument.size()};
    };
    auto in_whole = [](const char *reason) -> martlet_re2_error { return {reason, nullptr, 0}; };
    switch (expression->re2.error_code()) {
    case RE2::NoError: return {};
    case RE2::ErrorBadCharClass: return in_part("invalid character class");
    case RE2::ErrorBadCharRange: return in_part("invalid character class range");
    case RE2::ErrorBadEscape: return in_part("invalid escape sequence");
    case RE2::ErrorBadNamedCapture: return in_part("invalid named capture");
    case RE2::ErrorBadPerlOp: return in_part("invalid or unsupported Perl syntax");
    // RE2 reports this for valid UTF-8 that ends inside an escape, such as `\x{`.
    case RE2::ErrorBadUTF8: return in_whole("invalid escape sequence");
    case RE2::ErrorMissingBracket: return in_part("missing closing ]");
    case RE2::ErrorMissingParen: return in_whole("missing closing )");
    case RE2::ErrorPatternTooLarge: return in_whole("expression too large");
    case RE2::ErrorRepeatArgument: return in_part("missing argument to repetition operator");
    case RE2::ErrorRepeatOp: return in_part("invalid nested repetition operator");
    case RE2::ErrorRepeatSize: return in_part("invalid repeat count");
    case RE2::ErrorTrailingBackslash: return in_part("trailing backslash at end of expression");
    case RE2::ErrorUnexpectedParen: return in_whole("unexpected )");
    default: return in_whole("regexp/syntax: internal error");
    }
}

martlet_re2_match martlet_re2_search(const martlet_re2 *expression, const uint8_t *text, size_t count, size_t start,
                                     size_t end, bool is_anchored, bool locates) {
    re2::StringPiece whole(reinterpret_cast<const char *>(text), count);
    re2::StringPiece match = whole;
    RE2::Anchor anchor = is_anchored ? RE2::ANCHOR_START : RE2::UNANCHORED;
    if (!expression->re2.Match(whole, start, end, anchor, &match, locates ? 1 : 0)) return {};
    size_t offset = static_cast<size_t>(match.data() - whole.data());
    return {true, offset, offset + match.size()};
}
