using System.CommandLine;
using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Convergence;
using Orchestrator.Client.Specs;

namespace Orchestrator.Client.Commands.Stacks;

internal static class StackDeploy
{
    private const string Prune = "--prune";
    private const string DryRun = "--dry-run";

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
        NameArgument = StackNames.Kind,
        Flags =
        [
            .. SharedFlags(),
            .. ConvergenceOptions.Flags(),
            Flag.Switch(StackBuild.FlagName, "Build images with the local Docker and push them to the nodes first"),
            Flag.Switch(DryRun, "Show the changes without applying them; exit code 7 if there are changes"),
        ],
    };

    public static CliCommand BuildDiff() => new(
        "stack diff", "Show what a deployment would change; exit code 7 if there are changes, otherwise 0.",
        (cli, ct) => RunAsync(cli, isDryRun: true, builds: false, ct))
    {
        Examples = ["swarmnet stack diff shop", "swarmnet stack diff -c compose.yml --prune shop"],
        NameArgument = StackNames.Kind,
        Flags = SharedFlags(),
    };

    private static IEnumerable<Option> SharedFlags() =>
    [
        ComposeFiles.FileFlag, ComposeFiles.EnvironmentFlag, ComposeFiles.ProfileFlag,
        Flag.Switch(Prune, "Remove the stack's services and backup policies that are not in the files; with manifests, "
            + "also secrets and configs"),
        .. StackImages.Flags(), SpecChanges.ShowValuesFlag,
    ];

    private static Task<int> DeployAsync(Invocation cli, CancellationToken ct)
    {
        SpecChanges.RequireDryRunForValues(cli);
        var builds = cli.IsOn(StackBuild.FlagName);
        if (builds && cli.IsOn(DryRun))
            throw CliException.Usage($"{StackBuild.FlagName} pushes images, so it cannot be used with {DryRun}");
        return RunAsync(cli, cli.IsOn(DryRun), builds, ct);
    }

    private static async Task<int> RunAsync(Invocation cli, bool isDryRun, bool builds, CancellationToken ct)
    {
        var timeout = isDryRun ? null : ConvergenceOptions.Timeout(cli);
        var files = ComposeFiles.Of(cli);
        var retrier = new DeployRetrier(cli, timeout);
        if (!ManifestFiles.AreManifests(files))
        {
            var hint = new ComposeHint();
            try
            {
                return await RunComposeAsync(cli, files, retrier, isDryRun, builds, hint, ct);
            }
            finally
            {
                hint.Print(cli); // last, because only running tasks show the VOLUME paths of their images
            }
        }
        if (builds)
            throw CliException.Usage($"{StackBuild.FlagName} applies only to Compose files, not to manifests");
        var stack = new ManifestStack(cli, files, cli.IsOn(Prune));
        return isDryRun ? await stack.DiffAsync(ct) : await stack.DeployAsync(retrier, ct);
    }

    private static async Task<int> RunComposeAsync(
        Invocation cli, InputFiles files, DeployRetrier retrier, bool isDryRun, bool builds, ComposeHint hint,
        CancellationToken ct)
    {
        await using var images = new StackBuild(cli, builds);
        var (ns, deployment) = await DeployRetrier.WithFreshPlanAsync(PlanAndSendAsync);
        var changes = ns.Changes;
        var runsOldFiles = (isDryRun || changes.IsEmpty) && await StackPaths.WarnOfOldFilesAsync(cli, changes, ct);
        if (isDryRun)
        {
            StackDiff.Write(cli, changes);
            return changes.IsEmpty ? ExitCode.Ok : ExitCode.Changes;
        }
        if (changes.IsEmpty && !runsOldFiles)
            ReportNoChanges(cli, [changes]);
        await cli.Out.FlushAsync(ct);
        var revision = deployment.RevisionIn(ns);
        var (exitCode, isComplete) = await WaitAsync(cli, changes, revision, retrier.TimeLeft, ct, hint);
        hint.ReportFinished(cli, changes);
        if (isComplete)
            await deployment.FinishAsync(ct);
        return exitCode;

        // Retried if another deployment changes the stack after baseIndex, the Raft index at which planning began.
        async Task<(NamespaceDeploy, StackDeployment)> PlanAndSendAsync()
        {
            var plan = await ComposeFiles.PlanAsync(cli, files, StackNames.Check(cli.Arguments[0]), builds, hint, ct);
            var commit = ProjectCommit.ReadAsync(cli.Context, isDryRun ? null : plan.Folder, ct);
            await images.PrepareAsync(plan, ct);
            ulong? baseIndex = isDryRun ? null : await cli.Api.GetDeploymentBaseIndexAsync(ct);
            var planned = await StackPreview.CreateAsync(cli, plan, cli.IsOn(Prune), isDryRun, images.VolumesOf, ct);
            var attempt = new StackDeployment([planned], cli.Out)
            {
                BaseIndex = baseIndex, BuiltImages = images.Names, Hint = hint, Commit = commit,
                ShowsValues = cli.IsOn(SpecChanges.ShowValues),
            };
            await attempt.ValidateAsync(isDryRun, ct);
            await ExternalVolumes.RequireAsync(planned, ct);
            if (isDryRun)
                return (planned, attempt);
            await images.PushAsync(ct);
            DeletedMounts.Warn(cli, planned.Changes);
            await attempt.SendAsync(retrier, waits: !cli.IsOn("--detach"), ct);
            return (planned, attempt);
        }
    }

    /// <summary>For a deployment without changes, which may exist only to roll out a tag that has moved.</summary>
    /// <exception cref="CliException">a lookup failed that <c>--resolve-image always</c> demands</exception>
    public static void ReportNoChanges(Invocation cli, IEnumerable<StackChanges> namespaces)
    {
        var services = namespaces.SelectMany(changes => changes.Services).ToList();
        if (ImageFlags.IsAlwaysStated(cli) && services.Find(change => change.KeepsDigest) is { } service)
            throw new CliException(
                ExitCode.Failed, $"nothing was deployed, and service {service.Name} may have a newer image", null,
                $"Try again when its registry responds. To keep the image, omit {ImageFlags.Resolve}");
        // A service without changes is still applied if it has registry credentials, which cannot be compared.
        if (!services.Exists(change => change.NeedsApply || change.KeepsDigest))
            cli.Error.WriteLine("The stack is up to date.");
    }

    /// <returns>the exit code, and whether the deployment has succeeded: false while canaries await promotion</returns>
    public static async Task<(int ExitCode, bool IsComplete)> WaitAsync(
        Invocation cli, StackChanges changes, ulong? revision, TimeSpan? timeout, CancellationToken ct,
        ComposeHint? hint = null)
    {
        var watcher = new StackWatcher(cli, cli.Arguments[0]) { IsDeployment = true, Revision = revision, Hint = hint };
        var unchanged = changes.Services.Where(change => !change.NeedsApply).Select(change => change.Name);
        var exitCode = cli.IsOn("--detach")
            ? ExitCode.Ok
            : await watcher.WatchAsync(
                changes.Services.Select(change => change.Name), unchanged.ToHashSet(StringComparer.Ordinal),
                cli.IsOn("--quiet") ? null : ProgressPrinter.For(cli.Context), timeout, ct);
        if (exitCode == ExitCode.Ok && !cli.IsOn("--detach"))
            await StackPaths.ReportUploadsAsync(cli, changes, revision, ct);
        if (exitCode == ExitCode.Ok)
            await ServiceUrls.ReportAsync(cli, changes.Services.Select(change => change.Desired), service: null, ct);
        return (exitCode, exitCode == ExitCode.Ok && !watcher.AwaitsPromotion);
    }
}
