# The source of PauseProgram.X64. A system call preserves all registers except rax, rcx and r11.
        .intel_syntax noprefix
        push 0                  # struct sigaction: mask, restorer, flags
        push 0
        push 0
        push 1                  # handler: SIG_IGN
        push 17
        pop rdi
        mov rsi, rsp
        xor edx, edx
        push 8
        pop r10
        push 13
        pop rax
        syscall                 # rt_sigaction(SIGCHLD, rsp, NULL, 8)

        push 0x4002             # the set of SIGINT and SIGTERM
        xor edi, edi
        mov rsi, rsp
        push 14
        pop rax
        syscall                 # rt_sigprocmask(SIG_BLOCK, rsp, NULL, 8)

idle:   mov rdi, rsp
        xor esi, esi
        mov eax, 128
        syscall                 # rt_sigtimedwait(rsp, NULL, NULL, 8)
        test eax, eax
        js idle

        push 100000000          # struct timespec: 100 ms
        push 0
poll:   push -1
        pop rdi
        xor esi, esi
        push 62
        pop rax
        syscall                 # kill(-1, 0) fails when no other process is left
        test eax, eax
        js exit
        mov rdi, rsp
        push 35
        pop rax
        syscall                 # nanosleep(rsp, NULL)
        jmp poll

exit:   xor edi, edi
        push 60
        pop rax
        syscall                 # exit(0)
