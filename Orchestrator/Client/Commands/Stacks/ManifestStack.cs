using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys a stack from Kubernetes manifests, which may span several namespaces.</summary>
internal sealed class ManifestStack
{
    private readonly Invocation _run;
    private readonly string _stack;
    private readonly ImmutableArray<Manifest> _manifests;
    private readonly bool _prunes;

    public ManifestStack(Invocation run, InputFiles files, bool prunes)
    {
        (_run, _prunes) = (run, prunes);
        _stack = StackNames.Check(run.Arguments[0]);
        _manifests = ManifestFiles.Read(run, files);
        if (_stack == StackNames.Applied)
            throw CliException.Usage($"the stack name {_stack} is reserved for swarmnet apply: choose another name");
        if (run.Has(ComposeFiles.Profiles))
            throw CliException.Usage($"{ComposeFiles.Profiles} applies only to Compose files, not to manifests");
    }

    public async Task<int> DiffAsync(CancellationToken ct)
    {
        var (targets, namespaces) = await ReadAsync(ct);
        await new StackDeployment(namespaces, _run.Out) { BaseIndex = null }.ValidateAsync(isPreview: true, ct);
        if (namespaces.All(ns => ns.IsEmpty))
        {
            StackDiff.Write(_run.Out, new StackSteps());
            return ExitCode.Ok;
        }
        foreach (var ns in namespaces.Where(ns => !ns.IsEmpty))
        {
            if (ns.IsNew)
                _run.Out.WriteLine($"+ namespace {ns.Name}");
            else if (ns.Quota is not null)
                _run.Out.WriteLine($"~ namespace {ns.Name}: quota changed");
            else if (namespaces.Count > 1 || ns.Name != targets.Current)
                _run.Out.WriteLine($"Namespace {ns.Name}:");
            if (!ns.Steps.IsEmpty)
                StackDiff.Write(_run.Out, ns.Steps);
        }
        return ExitCode.Changes;
    }

    public async Task<int> DeployAsync(Submissions submissions, CancellationToken ct)
    {
        var (targets, namespaces, deployment) = await Submissions.WithFreshPlanAsync(async () =>
        {
            var basis = await _run.Api.GetDeploymentBasisAsync(ct); // a Raft index, to detect concurrent deployments
            var (known, steps) = await ReadAsync(ct);
            var attempt = new StackDeployment(steps, _run.Out) { BaseIndex = basis };
            await attempt.ValidateAsync(isPreview: false, ct);
            await attempt.SendAsync(submissions, waits: !_run.IsOn("--detach"), ct);
            return (known, steps, attempt);
        });
        if (namespaces.All(ns => ns.IsEmpty && !ns.Steps.Services.Any(step => step.IsSent)))
            _run.Error.WriteLine(StackDeploy.UpToDate);
        await _run.Out.FlushAsync(ct);
        foreach (var ns in namespaces.Where(ns => !ns.Steps.Services.IsEmpty && ns.Name != targets.Current))
            _run.Error.WriteLine(targets.In(ns.Name).Hints.Apply(
                $"The stack has services in namespace {ns.Name}. Add -n {ns.Name} to commands for them: "
                + $"swarmnet stack ps {_stack}"));
        return await WaitAsync(targets, namespaces, deployment, submissions, ct);
    }

    private async Task<int> WaitAsync(
        TargetNamespaces targets, IReadOnlyList<NamespaceStep> namespaces, StackDeployment deployment,
        Submissions submissions, CancellationToken ct)
    {
        var deployed = namespaces.Where(ns => !ns.Steps.Services.IsEmpty || deployment.RevisionIn(ns) is not null);
        var (start, areComplete) = (_run.Context.Clock.GetTimestamp(), true);
        foreach (var ns in deployed)
        {
            // The namespaces converge at the same time, and share the timeout.
            var elapsed = TimeSpan.FromSeconds((long)_run.Context.Clock.GetElapsedTime(start).TotalSeconds);
            var timeLeft = submissions.TimeLeft < elapsed ? TimeSpan.Zero : submissions.TimeLeft - elapsed;
            var scoped = targets.In(ns.Name);
            try
            {
                var (exitCode, isComplete) =
                    await StackDeploy.WaitAsync(scoped, ns.Steps, deployment.RevisionIn(ns), timeLeft, ct);
                if (exitCode != ExitCode.Ok)
                    return exitCode;
                areComplete &= isComplete;
            }
            catch (CliException e)
            {
                throw scoped.Hints.Apply(e);
            }
        }
        if (areComplete)
            await deployment.FinishAsync(ct);
        return ExitCode.Ok;
    }

    private async Task<(TargetNamespaces Targets, IReadOnlyList<NamespaceStep> Steps)> ReadAsync(CancellationToken ct)
    {
        var targets = await TargetNamespaces.ReadAsync(_run, ct);
        return (targets, await ManifestSteps.CreateAsync(targets, _stack, _manifests, _prunes, ct));
    }
}
