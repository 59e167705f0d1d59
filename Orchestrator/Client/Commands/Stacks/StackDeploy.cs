using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackDeploy
{
    public const string UpToDate = "The stack is up to date.";

    private const string Prune = "--prune";
    private const string DryRunFlag = "--dry-run";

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
        OneName = StackNames.Kind,
        Flags =
        [
            ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, ComposeFiles.ProfileFlag, PruneFlag,
            .. StackImages.Flags(),
            .. ConvergenceOptions.Flags(),
            Flag.Switch(StackBuild.FlagName, "Build images with the local Docker and push them to the nodes first"),
            Flag.Switch(DryRunFlag, "Show the changes without applying them; exit code 7 if there are changes"),
        ],
    };

    public static CliCommand BuildDiff() => new(
        "stack diff", "Show what a deployment would change; exit code 7 if there are changes, otherwise 0.", DiffAsync)
    {
        Examples = ["swarmnet stack diff shop", "swarmnet stack diff -c compose.yml --prune shop"],
        OneName = StackNames.Kind,
        Flags =
        [
            ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, ComposeFiles.ProfileFlag, PruneFlag,
            .. StackImages.Flags(),
        ],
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
        if (builds && run.IsOn(DryRunFlag))
            throw CliException.Usage($"{StackBuild.FlagName} pushes images, so it cannot be used with {DryRunFlag}");
        return RunAsync(run, run.IsOn(DryRunFlag), builds, ct);
    }

    private static async Task<int> RunAsync(Invocation run, bool isPreview, bool builds, CancellationToken ct)
    {
        var timeout = isPreview ? null : ConvergenceOptions.Timeout(run);
        var files = ComposeFiles.Of(run);
        var submissions = new Submissions(run, timeout);
        if (!ManifestFiles.AreManifests(files))
            return await RunComposeAsync(run, files, submissions, isPreview, builds, ct);
        if (builds)
            throw CliException.Usage($"{StackBuild.FlagName} applies only to Compose files, not to manifests");
        var stack = new ManifestStack(run, files, run.IsOn(Prune));
        return isPreview ? await stack.DiffAsync(ct) : await stack.DeployAsync(submissions, ct);
    }

    private static async Task<int> RunComposeAsync(
        Invocation run, InputFiles files, Submissions submissions, bool isPreview, bool builds, CancellationToken ct)
    {
        using var images = new StackBuild(run, builds);
        var (preview, deployment) = await Submissions.WithFreshPlanAsync(PlanAndSendAsync);
        var steps = preview.Steps;
        if (isPreview)
        {
            StackDiff.Write(run.Out, steps);
            return steps.IsEmpty ? ExitCode.Ok : ExitCode.Changes;
        }
        if (steps.IsEmpty && !steps.Services.Any(step => step.IsSent))
            run.Error.WriteLine(UpToDate);
        await run.Out.FlushAsync(ct);
        var revision = deployment.RevisionIn(preview);
        var (exitCode, isComplete) = await WaitAsync(run, steps, revision, submissions.TimeLeft, ct);
        if (isComplete)
            await deployment.FinishAsync(ct);
        return exitCode;

        // Retried if another deployment changes the stack after baseIndex, the Raft index at which planning began.
        async Task<(NamespaceStep, StackDeployment)> PlanAndSendAsync()
        {
            var plan = await ComposeFiles.PlanAsync(run, files, StackNames.Check(run.Arguments[0]), builds, ct);
            await images.PrepareAsync(plan, ct);
            var baseIndex = isPreview ? null : await run.Api.GetDeploymentBasisAsync(ct);
            var diff = await StackPreview.CreateAsync(run, plan, run.IsOn(Prune), ct);
            var attempt = new StackDeployment([diff], run.Out) { BaseIndex = baseIndex, BuiltImages = images.Names };
            await attempt.ValidateAsync(isPreview, ct);
            if (isPreview)
                return (diff, attempt);
            await images.PushAsync(ct);
            DeletedMounts.Warn(run, diff.Steps);
            await attempt.SendAsync(submissions, waits: !run.IsOn("--detach"), ct);
            return (diff, attempt);
        }
    }

    /// <param name="revision">see <see cref="StackWatcher.Revision"/></param>
    /// <returns>the exit code, and whether the deployment has succeeded: false while canaries await promotion</returns>
    public static async Task<(int ExitCode, bool IsComplete)> WaitAsync(
        Invocation run, StackSteps steps, ulong? revision, TimeSpan? timeout, CancellationToken ct)
    {
        var stack = run.Arguments[0];
        var watcher = new StackWatcher(run, stack, StackNames.Filter(stack))
        {
            IsDeployment = true, Revision = revision,
        };
        var exitCode = run.IsOn("--detach")
            ? ExitCode.Ok
            : await watcher.WatchAsync(
                steps.Services.Select(step => step.Name),
                steps.Services.Where(step => !step.IsSent).Select(step => step.Name).ToHashSet(StringComparer.Ordinal),
                run.IsOn("--quiet") ? null : ProgressPrinter.For(run.Context), timeout, ct);
        if (exitCode == ExitCode.Ok && !run.IsOn("--detach"))
            await StackPaths.VerifyUploadsAsync(run, steps, ct);
        if (exitCode == ExitCode.Ok)
            await ServiceUrls.ReportAsync(run, steps.Services.Select(step => step.Wanted), service: null, ct);
        return (exitCode, exitCode == ExitCode.Ok && !watcher.AwaitsPromotion);
    }
}
