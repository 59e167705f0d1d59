using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys a stack from Kubernetes manifests, which may span several namespaces.</summary>
internal sealed class ManifestStack
{
    private readonly Invocation _cli;
    private readonly string _stack;
    private readonly ImmutableArray<Manifest> _manifests;
    private readonly bool _prunes;
    private readonly string? _folder; // of the first file; null for standard input

    public ManifestStack(Invocation cli, InputFiles files, bool prunes)
    {
        (_cli, _prunes) = (cli, prunes);
        _stack = StackNames.Check(cli.Arguments[0]);
        _manifests = ManifestFiles.Read(cli, files);
        var first = files.FullPath(files.Named[0]);
        if (!files.IsStandardInput(first))
            _folder = cli.Context.ListFolder(first) is null ? Path.GetDirectoryName(first) : first;
        if (_stack == StackNames.Applied)
            throw CliException.Usage($"the stack name {_stack} is reserved for swarmnet apply: choose another name");
        if (cli.Has(ComposeFiles.Profiles))
            throw CliException.Usage($"{ComposeFiles.Profiles} applies only to Compose files, not to manifests");
    }

    public async Task<int> DiffAsync(CancellationToken ct)
    {
        var (targets, namespaces) = await PlanAsync(ct);
        var showsValues = _cli.IsOn(SpecChanges.ShowValues);
        await new StackDeployment(namespaces, _cli.Out) { BaseIndex = null, ShowsValues = showsValues }
            .ValidateAsync(isPreview: true, ct);
        if (namespaces.All(ns => ns.IsEmpty))
        {
            StackDiff.Write(_cli, new() { OneShots = [.. namespaces.SelectMany(ns => ns.Changes.OneShots)] });
            return ExitCode.Ok;
        }
        foreach (var ns in namespaces.Where(ns => !ns.IsEmpty))
        {
            if (ns.IsNew)
                _cli.Out.WriteLine($"+ namespace {ns.Name}");
            else if (ns.Quota is not null)
                _cli.Out.WriteLine($"~ namespace {ns.Name}: quota changed");
            else if (namespaces.Count > 1 || ns.Name != targets.Current)
                _cli.Out.WriteLine($"Namespace {ns.Name}:");
            if (!ns.Changes.IsEmpty)
                StackDiff.Write(_cli, ns.Changes);
        }
        return ExitCode.Changes;
    }

    public async Task<int> DeployAsync(DeployRetrier retrier, CancellationToken ct)
    {
        var (targets, namespaces, deployment) = await DeployRetrier.WithFreshPlanAsync(async () =>
        {
            var baseIndex = await _cli.Api.GetDeploymentBaseIndexAsync(ct); // Raft index for optimistic concurrency
            var (plannedTargets, plannedNamespaces) = await PlanAsync(ct);
            var attempt = new StackDeployment(plannedNamespaces, _cli.Out)
            {
                BaseIndex = baseIndex, Commit = ProjectCommit.ReadAsync(_cli.Context, _folder, ct),
            };
            await attempt.ValidateAsync(isPreview: false, ct);
            await attempt.SendAsync(retrier, waits: !_cli.IsOn("--detach"), ct);
            return (plannedTargets, plannedNamespaces, attempt);
        });
        if (namespaces.All(ns => ns.IsEmpty))
            StackDeploy.ReportNoChanges(_cli, namespaces.Select(ns => ns.Changes));
        await _cli.Out.FlushAsync(ct);
        foreach (var ns in namespaces.Where(ns => !ns.Changes.Services.IsEmpty && ns.Name != targets.Current))
            _cli.Error.WriteLine(targets.In(ns.Name).Hints.Apply( // adds the global flags to the suggested command
                $"The stack has services in namespace {ns.Name}. Add -n {ns.Name} to commands for them: "
                + $"swarmnet stack ps {_stack}"));
        return await WaitAsync(targets, namespaces, deployment, retrier, ct);
    }

    private async Task<int> WaitAsync(
        TargetNamespaces targets, IReadOnlyList<NamespaceDeploy> namespaces, StackDeployment deployment,
        DeployRetrier retrier, CancellationToken ct)
    {
        var deployed = namespaces.Where(ns => !ns.Changes.Services.IsEmpty || deployment.RevisionIn(ns) is not null);
        var (start, areComplete) = (_cli.Context.Clock.GetTimestamp(), true);
        foreach (var ns in deployed)
        {
            // The namespaces converge at the same time, and share the timeout.
            var elapsed = TimeSpan.FromSeconds((long)_cli.Context.Clock.GetElapsedTime(start).TotalSeconds);
            var timeLeft = retrier.TimeLeft < elapsed ? TimeSpan.Zero : retrier.TimeLeft - elapsed;
            var namespaceCli = targets.In(ns.Name);
            try
            {
                var (exitCode, isComplete) =
                    await StackDeploy.WaitAsync(namespaceCli, ns.Changes, deployment.RevisionIn(ns), timeLeft, ct);
                if (exitCode != ExitCode.Ok)
                    return exitCode;
                areComplete &= isComplete;
            }
            catch (CliException e)
            {
                throw namespaceCli.Hints.Apply(e); // adds the namespace flag to the commands that the error suggests
            }
        }
        if (areComplete)
            await deployment.FinishAsync(ct);
        return ExitCode.Ok;
    }

    private async Task<(TargetNamespaces, IReadOnlyList<NamespaceDeploy>)> PlanAsync(CancellationToken ct)
    {
        var targets = await TargetNamespaces.ReadAsync(_cli, ct);
        return (targets, await ManifestDiff.CreateAsync(targets, _stack, _manifests, _prunes, ct));
    }
}
