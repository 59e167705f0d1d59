using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackDeploy
{
    public const string UpToDate = "The stack is up to date.";

    private const string Prune = "--prune";
    private const string OnlyTell = "--dry-run";

    public static CliCommand Build() => new(
        "stack deploy", "Deploy or update a stack from Compose files or Kubernetes manifests, and wait until it "
        + "converges.", DeployAsync)
    {
        Examples =
        [
            "swarmnet stack deploy shop", "swarmnet stack deploy -c compose.yml -c production.yml --prune shop",
            "swarmnet stack deploy --dry-run shop", "swarmnet stack deploy --build shop",
            "swarmnet stack deploy -c manifests/ shop", "helm template shop ./chart | swarmnet stack deploy -c - shop",
        ],
        Usage = "STACK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = StackNames.Kind,
        Flags =
        [
            ComposeFiles.FileFlag, ComposeFiles.ProfileFlag, PruneFlag, .. StackImages.Flags(),
            .. ConvergenceOptions.Flags(),
            Flag.Switch(StackBuild.FlagName, "Build images with the local Docker and push them to the nodes first"),
            Flag.Switch(OnlyTell, "Show the changes without applying them; exit code 7 if there are changes"),
        ],
    };

    public static CliCommand BuildDiff() => new(
        "stack diff", "Show what a deployment would change; exit code 7 if there are changes, otherwise 0.", DiffAsync)
    {
        Examples = ["swarmnet stack diff shop", "swarmnet stack diff -c compose.yml --prune shop"],
        Usage = "STACK",
        MinArguments = 1,
        MaxArguments = 1,
        Completes = StackNames.Kind,
        Flags = [ComposeFiles.FileFlag, ComposeFiles.ProfileFlag, PruneFlag, .. StackImages.Flags()],
    };

    private static System.CommandLine.Option PruneFlag => Flag.Switch(
        Prune,
        "Remove the stack's services and backup policies that are not in the files; with manifests, also secrets "
        + "and configs");

    private static Task<int> DiffAsync(Invocation run, CancellationToken ct) =>
        RunAsync(run, isPreview: true, builds: false, ct);

    private static Task<int> DeployAsync(Invocation run, CancellationToken ct)
    {
        var builds = run.IsOn(StackBuild.FlagName);
        if (builds && run.IsOn(OnlyTell))
            throw CliException.Usage($"{StackBuild.FlagName} pushes images, so it cannot be used with {OnlyTell}");
        return RunAsync(run, run.IsOn(OnlyTell), builds, ct);
    }

    private static async Task<int> RunAsync(Invocation run, bool isPreview, bool builds, CancellationToken ct)
    {
        var timeout = isPreview ? null : ConvergenceOptions.Timeout(run);
        var files = ComposeFiles.Of(run);
        if (ManifestFiles.AreNamed(files))
        {
            if (builds)
                throw CliException.Usage($"{StackBuild.FlagName} applies only to Compose files, not to manifests");
            var stack = await ManifestStack.PreviewAsync(run, files, run.IsOn(Prune), ct);
            return isPreview ? await stack.DiffAsync(ct) : await stack.DeployAsync(ct);
        }
        var plan = await ComposeFiles.PlanAsync(run, files, StackNames.Check(run.Arguments[0]), builds, ct);
        using var images = await StackBuild.PrepareAsync(run, plan, builds, ct);
        var space = await StackPreview.MakeAsync(run, plan, run.IsOn(Prune), ct);
        var deployment = new StackDeployment([space], run.Out);
        await deployment.ValidateAsync(isPreview, ct);
        var steps = space.Steps;
        if (isPreview)
        {
            StackDifferences.Write(run.Out, steps);
            return steps.IsEmpty ? ExitCode.Ok : ExitCode.Changes;
        }
        await images.PushAsync(ct);
        if (steps.IsEmpty && !steps.Services.Any(step => step.IsSent))
            run.Error.WriteLine(UpToDate);
        DeletedMounts.Warn(run, steps);
        if (!run.IsOn("--detach"))
            deployment.DeferRemovals(space);
        await deployment.SendAsync(deferred: [], ct);
        await run.Out.FlushAsync(ct);
        var exitCode = await WaitAsync(run, steps, timeout, ct);
        if (exitCode == ExitCode.Ok)
            await deployment.RemoveLateAsync(ct);
        return exitCode;
    }

    /// <summary>Waits unless the command is detached, and then prints the URLs.</summary>
    public static async Task<int> WaitAsync(Invocation run, StackSteps steps, TimeSpan? timeout, CancellationToken ct)
    {
        var stack = run.Arguments[0];
        var exitCode = run.IsOn("--detach")
            ? ExitCode.Ok
            : await new StackWatcher(run, stack, StackNames.Filter(stack)) { IsDeployment = true }.WatchAsync(
                steps.Services.Select(step => step.Name),
                steps.Services.Where(step => !step.IsSent).Select(step => step.Name).ToHashSet(StringComparer.Ordinal),
                run.IsOn("--quiet") ? null : ProgressPrinter.For(run.Context), timeout, ct);
        if (exitCode == ExitCode.Ok && !run.IsOn("--detach"))
            await StackPaths.WarnOfUnappliedFilesAsync(run, steps, ct);
        if (exitCode == ExitCode.Ok)
            await ServiceUrls.ReportAsync(run, steps.Services.Select(step => step.Wanted), service: null, ct);
        return exitCode;
    }
}
