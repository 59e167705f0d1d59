// The source of PauseProgram.Arm64. A system call preserves all registers except x0.
        mov x9, #1
        stp xzr, xzr, [sp, #-16]!       // struct sigaction: restorer, mask
        stp x9, xzr, [sp, #-16]!        // handler: SIG_IGN, flags
        mov x0, #17
        mov x1, sp
        mov x2, #0
        mov x3, #8
        mov x8, #134
        svc #0                          // rt_sigaction(SIGCHLD, sp, NULL, 8)

        mov x9, #0x4002                 // the set of SIGINT and SIGTERM
        str x9, [sp]
        mov x0, #0
        mov x8, #135
        svc #0                          // rt_sigprocmask(SIG_BLOCK, sp, NULL, 8)

idle:   mov x0, sp
        mov x1, #0
        mov x8, #137
        svc #0                          // rt_sigtimedwait(sp, NULL, NULL, 8)
        tbnz x0, #63, idle

        mov x9, #0x6000000
        stp xzr, x9, [sp]               // struct timespec: about 100 ms
poll:   mov x0, #-1
        mov x8, #129
        svc #0                          // kill(-1, 0) fails when no other process is left
        tbnz x0, #63, exit
        mov x0, sp
        mov x8, #101
        svc #0                          // nanosleep(sp, NULL)
        b poll

exit:   mov x0, #0
        mov x8, #93
        svc #0                          // exit(0)
