using System.ComponentModel;
using System.Globalization;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>The Unix user of a process task, set by a <c>setpriv</c> wrapper in the task's command line.</summary>
internal static class TaskAccount
{
    /// <summary><c>setpriv</c>, its options for the user, group and supplementary groups, and <c>--</c>.</summary>
    private const int SetprivArgCount = 5;

    /// <returns>null if the task runs as the daemon's user</returns>
    internal static HostAccount? Of(ProcessPlan plan) =>
        plan.Argv[..plan.PrefixLength] is [.., var user, var group, var groups, "--"]
        && user.StartsWith("--reuid=", StringComparison.Ordinal)
            ? new HostAccount(Numbers(user)[0], Numbers(group)[0]) { Groups = Numbers(groups) }
            : null;

    /// <summary>The wrapper arguments before the task's program, changed to switch to another user.</summary>
    internal static ImmutableArray<string> PrefixFor(ProcessPlan plan, HostAccount account) =>
    [
        .. plan.Argv[..(plan.PrefixLength - (Of(plan) is null ? 0 : SetprivArgCount))],
        .. ProcessPlanner.SwitchTo(account),
    ];

    /// <summary>Changes the user of all threads of this process, permanently.</summary>
    internal static void SwitchUser(HostAccount? account)
    {
        if (account is not null && (LibC.setgroups((nuint)account.Groups.Length, account.Groups.AsSpan()) < 0
            || LibC.setgid(account.Group) < 0 || LibC.setuid(account.User) < 0))
            throw new Win32Exception($"cannot become the task's user: {Errno.Message}");
    }

    private static ImmutableArray<uint> Numbers(string option) =>
    [
        .. option.Split('=')[1].Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(number => uint.Parse(number, CultureInfo.InvariantCulture)),
    ];
}
