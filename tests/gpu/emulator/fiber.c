#include "tests/gpu/emulator/fiber.h"

#include <stdint.h>
#include <string.h>

/* A saved fiber's stack holds FRAME_WORDS words: the registers that a call preserves, and the address to go on at. */
#if defined(__x86_64__)
enum { FRAME_WORDS = 8, RESUME_WORD = 6 }; /* the last word is the return address that `start` never uses */
#define SWITCH                                                                                                         \
    "push %rbp; push %rbx; push %r12; push %r13; push %r14; push %r15\n"                                               \
    "mov %rsp, (%rdi); mov %rsi, %rsp\n"                                                                               \
    "pop %r15; pop %r14; pop %r13; pop %r12; pop %rbx; pop %rbp\n"                                                     \
    "ret\n"
#elif defined(__aarch64__)
enum { FRAME_WORDS = 20, RESUME_WORD = 11 };
#define EACH_PAIR(op)                                                                                                  \
    op " x19, x20, [sp]\n" op " x21, x22, [sp, 16]\n" op " x23, x24, [sp, 32]\n" op " x25, x26, [sp, 48]\n" op         \
       " x27, x28, [sp, 64]\n" op " x29, x30, [sp, 80]\n" op " d8, d9, [sp, 96]\n" op " d10, d11, [sp, 112]\n" op      \
       " d12, d13, [sp, 128]\n" op " d14, d15, [sp, 144]\n"
#define SAVE "sub sp, sp, 160\n" EACH_PAIR("stp")
#define RESTORE EACH_PAIR("ldp") "add sp, sp, 160\n"
#define SWITCH SAVE "mov x2, sp\n str x2, [x0]\n mov sp, x1\n" RESTORE "ret\n"
#else
#error "the emulated card has fibers only for x86-64 and aarch64"
#endif

__asm__(".pushsection .text\n.p2align 4\n.globl fiber_switch\n.hidden fiber_switch\n.type fiber_switch, %function\n"
        "fiber_switch:\n" SWITCH ".size fiber_switch, . - fiber_switch\n.popsection\n");

void *fiber_create(void *top, void (*start)(void))
{
    uintptr_t *frame = (uintptr_t *)top - FRAME_WORDS;
    memset(frame, 0, FRAME_WORDS * sizeof *frame);
    frame[RESUME_WORD] = (uintptr_t)start;
    return frame;
}
