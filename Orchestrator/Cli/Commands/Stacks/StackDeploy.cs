using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Convergence;

namespace Orchestrator.Cli.Commands.Stacks;

internal static class StackDeploy
{
    private const string Prune = "--prune";
    private const string OnlyTell = "--dry-run";

    public static CliCommand Build() => new(
        "stack deploy", "Deploy or update a stack from Compose files, and wait until it converges.", DeployAsync)
    {
        Examples =
        [
            "swarmnet stack deploy shop", "swarmnet stack deploy -c compose.yml -c production.yml --prune shop",
            "swarmnet stack deploy --dry-run shop",
        ],
        Usage = "STACK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = StackNames.Kind,
        Flags =
        [
            ComposeFiles.FileFlag, ComposeFiles.ProfileFlag, PruneFlag, .. StackImages.Flags(),
            .. ConvergenceOptions.Flags(),
            Flag.Switch(OnlyTell, "Show the changes without applying them; exit code 7 if there are changes"),
        ],
    };

    public static CliCommand BuildDiff() => new(
        "stack diff", "Show what a deployment would change; exit code 7 if there are changes, otherwise 0.",
        async (run, ct) => Tell(run, await PreviewAsync(run, ct)))
    {
        Examples = ["swarmnet stack diff shop", "swarmnet stack diff -c compose.yml --prune shop"],
        Usage = "STACK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = StackNames.Kind,
        Flags = [ComposeFiles.FileFlag, ComposeFiles.ProfileFlag, PruneFlag, .. StackImages.Flags()],
    };

    private static System.CommandLine.Option PruneFlag => Flag.Switch(
        Prune, "Remove services of the stack that are not in the Compose files");

    private static Task<StackSteps> PreviewAsync(Invocation run, CancellationToken ct) => StackPreview.MakeAsync(
        run, ComposeFiles.Plan(run, StackNames.Check(run.Arguments[0])), run.IsOn(Prune), ct);

    private static int Tell(Invocation run, StackSteps steps)
    {
        StackDifferences.Write(run.Out, steps);
        return steps.IsEmpty ? ExitCode.Ok : ExitCode.Changes;
    }

    private static async Task<int> DeployAsync(Invocation run, CancellationToken ct)
    {
        var timeout = ConvergenceOptions.Timeout(run);
        var steps = await PreviewAsync(run, ct);
        if (run.IsOn(OnlyTell))
            return Tell(run, steps);
        if (steps.IsEmpty && !steps.Services.Any(step => step.IsSent))
            run.Error.WriteLine("The stack is up to date.");
        await new StackDeployment(run, steps).SendAsync(ct);
        if (run.IsOn("--detach"))
            return ExitCode.Ok;
        await run.Out.FlushAsync(ct);
        var stack = run.Arguments[0];
        return await new StackWatcher(run, stack, StackNames.Filter(stack)).WatchAsync(
            steps.Services.Select(step => step.Name),
            run.IsOn("--quiet") ? null : ProgressPrinter.For(run.Context), timeout, ct);
    }
}
