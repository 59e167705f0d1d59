using System.CommandLine;
using Orchestrator.Client.Commands.Stacks;

namespace Orchestrator.Client.CommandLine;

/// <summary>Ends a command at its first change, which the manager has only planned. The command's later steps would
/// wait for that change.</summary>
internal sealed class DryRunException(DryRunDto plan) : Exception("the dry run has ended")
{
    public DryRunDto Plan => plan;
}

/// <summary>The flag and the output of a dry run that ends at the command's first change.</summary>
internal static class PlannedChange
{
    public const string FlagName = "--dry-run";

    /// <summary>For a command with <see cref="CliCommand.PlansFirstChange"/>.</summary>
    public static Option Option => Flag.Switch(FlagName, "Only show the change, and the tasks that would move or stop");

    public static int Write(Invocation cli, DryRunDto plan)
    {
        cli.Context.OnPlanned(plan.Id);
        foreach (var warning in plan.Warnings)
            cli.WarnOnce(warning);
        foreach (var change in plan.Changes)
            StackDiff.Write(cli.Out, change);
        cli.Out.WriteLine(plan.Changes.Count > 0 ? "Nothing was changed." : "Nothing would change.");
        return ExitCode.Ok;
    }
}
