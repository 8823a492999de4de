#include "cli/init/columns/guess_boolean.h"

#include <string.h>

#include "common/base/text/raw_text.h"

/* Folded: see truth_fold(). */
static const char *const yes_words[] = {
    "1",    "1.0",      "+1",   "yes",       "true",   "y",    "t",          "on",
    "pos",  "positive", "ja",   "wahr",      "waar",   "oui",  "vrai",       "si",
    "sí",   "sì",       "vero", "verdadero", "cierto", "sim",  "verdadeiro", "da",
    "да",   "истина",   "так",  "tak",       "prawda", "ano",  "áno",        "pravda",
    "igen", "igaz",     "evet", "doğru",     "kyllä",  "tosi", "sant",       "sand",
    "ναι",  "adevărat", "ya",   "benar",     "có",     "đúng", "jah",        "jā",
    "taip", "是",       "是的", "对",        "對",     "真",   "有",         "はい",
    "예",   "네",       "참",   "نعم",       "כן",     "हाँ",   "हां",         "بله",
    "ใช่",   "✓",        "✔",    "√",         "☑",      "+"};
static const char *const no_words[] = {
    "0",        "0.0",   "-1",      "-1.0",     "no",     "false",  "off",   "neg",
    "negative", "nein",  "falsch",  "nee",      "onwaar", "non",    "faux",  "falso",
    "não",      "nao",   "nu",      "fals",     "нет",    "ложь",   "ні",    "не",
    "nie",      "fałsz", "ne",      "nepravda", "nem",    "hamis",  "hayır", "hayir",
    "yanlış",   "ei",    "epätosi", "nej",      "nei",    "falskt", "falsk", "usant",
    "όχι",      "tidak", "salah",   "không",    "sai",    "nē",     "否",    "不是",
    "不",       "非",    "假",      "错",       "錯",     "无",     "無",    "没有",
    "いいえ",   "偽",    "아니오",  "아니요",   "거짓",   "لا",     "לא",    "नहीं",
    "نه",       "خیر",   "ไม่ใช่",    "✗",        "✘",      "×",      "☐"};
/* Letters that mean something only side by side: yes, then no. */
static const char *const letters[][2] = {{"y", "n"}, {"t", "f"}, {"j", "n"}, {"o", "n"},
                                         {"s", "n"}, {"v", "f"}, {"w", "f"}, {"d", "n"},
                                         {"p", "n"}, {"e", "h"}, {"i", "n"}, {"д", "н"}};
/* What stands before a text to turn it round: not_clicked, inactive, unpaid. */
static const char *const turns[] = {"not",   "non", "no",   "un",   "in", "dis", "nicht",
                                    "kein",  "pas", "sans", "non",  "не", "без", "sin",
                                    "not a", "未",  "不",   "没有", "没", "非",  "无"};

static bool is_one_of(const char *word, const char *const *list, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(word, list[i])) return true;
    return false;
}

/* Capital letters of two bytes: Latin-1, Greek, Cyrillic. */
static void fold_pair(unsigned char *c)
{
    if (c[0] == 0xC3 && c[1] >= 0x80 && c[1] <= 0x9E) c[1] += 0x20;
    if (c[0] == 0xD0 && c[1] >= 0x90 && c[1] <= 0x9F) c[1] += 0x20;
    if (c[0] == 0xD0 && c[1] >= 0xA0 && c[1] <= 0xAF) {
        c[0] = 0xD1;
        c[1] -= 0x20;
    }
    if (c[0] == 0xCE && c[1] >= 0x91 && c[1] <= 0x9F) c[1] += 0x20;
}

bool truth_fold(struct text t, char out[TRUTH_TEXT])
{
    t = raw_text_trim(t);
    if (t.n > 1 && t.s[t.n - 1] == '.') t.n--;
    if (t.n >= TRUTH_TEXT || !raw_text_is_utf8(t)) return false;
    memcpy(out, t.s, t.n);
    out[t.n] = '\0';
    for (size_t i = 0; i < t.n; i++) {
        if (out[i] >= 'A' && out[i] <= 'Z') out[i] = (char)(out[i] - 'A' + 'a');
        if ((unsigned char)out[i] >= 0x80 && i + 1 < t.n)
            fold_pair((unsigned char *)out + i);
    }
    return true;
}

enum truth truth_of(const char *folded)
{
    if (is_one_of(folded, yes_words, sizeof yes_words / sizeof *yes_words))
        return TRUTH_YES;
    return is_one_of(folded, no_words, sizeof no_words / sizeof *no_words) ? TRUTH_NO
                                                                           : TRUTH_OPEN;
}

/* Is a the opposite of b by a word in front of it? */
static bool turns_round(const char *a, const char *b)
{
    for (size_t i = 0; i < sizeof turns / sizeof *turns; i++) {
        size_t n = strlen(turns[i]);
        if (strncmp(a, turns[i], n) != 0) continue;
        const char *rest = a + n + strspn(a + n, "_- ");
        if (*rest && !strcmp(rest, b)) return true;
    }
    return false;
}

size_t truth_of_pair(const char *a, const char *b)
{
    for (size_t i = 0; i < sizeof letters / sizeof *letters; i++) {
        if (!strcmp(a, letters[i][0]) && !strcmp(b, letters[i][1])) return 0;
        if (!strcmp(b, letters[i][0]) && !strcmp(a, letters[i][1])) return 1;
    }
    enum truth x = truth_of(a), y = truth_of(b);
    if (x != y) return x == TRUTH_YES || y == TRUTH_NO ? 0 : 1;
    if (turns_round(b, a)) return 0;
    return turns_round(a, b) ? 1 : 2;
}
