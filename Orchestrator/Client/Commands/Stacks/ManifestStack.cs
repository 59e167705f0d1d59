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
        var (targets, spaces) = await ReadAsync(ct);
        await new StackDeployment(spaces, _run.Out) { Basis = null }.ValidateAsync(isPreview: true, ct);
        if (spaces.All(space => space.IsEmpty))
        {
            StackDifferences.Write(_run.Out, new StackSteps());
            return ExitCode.Ok;
        }
        foreach (var space in spaces.Where(space => !space.IsEmpty))
        {
            if (space.IsNew)
                _run.Out.WriteLine($"+ namespace {space.Name}");
            else if (space.Quota is not null)
                _run.Out.WriteLine($"~ namespace {space.Name}: quota changed");
            else if (spaces.Count > 1 || space.Name != targets.Current)
                _run.Out.WriteLine($"Namespace {space.Name}:");
            if (!space.Steps.IsEmpty)
                StackDifferences.Write(_run.Out, space.Steps);
        }
        return ExitCode.Changes;
    }

    public async Task<int> DeployAsync(Submissions submissions, CancellationToken ct)
    {
        var (targets, spaces, deployment) = await Submissions.WithFreshPlanAsync(async () =>
        {
            var basis = await _run.Api.GetDeploymentBasisAsync(ct);
            var (known, steps) = await ReadAsync(ct);
            var attempt = new StackDeployment(steps, _run.Out) { Basis = basis };
            await attempt.ValidateAsync(isPreview: false, ct);
            await attempt.SendAsync(submissions, waits: !_run.IsOn("--detach"), ct);
            return (known, steps, attempt);
        });
        if (spaces.All(space => space.IsEmpty && !space.Steps.Services.Any(step => step.IsSent)))
            _run.Error.WriteLine(StackDeploy.UpToDate);
        await _run.Out.FlushAsync(ct);
        foreach (var space in spaces.Where(space => !space.Steps.Services.IsEmpty && space.Name != targets.Current))
            _run.Error.WriteLine(targets.In(space.Name).Hints.Apply(
                $"The stack has services in namespace {space.Name}. Add -n {space.Name} to commands for them: "
                + $"swarmnet stack ps {_stack}"));
        var deployed = spaces.Where(space => !space.Steps.Services.IsEmpty || deployment.RevisionIn(space) is not null);
        var (start, areComplete) = (_run.Context.Clock.GetTimestamp(), true);
        foreach (var space in deployed)
        {
            // The namespaces converge at the same time, and share the timeout.
            var elapsed = TimeSpan.FromSeconds((long)_run.Context.Clock.GetElapsedTime(start).TotalSeconds);
            var left = submissions.TimeLeft < elapsed ? TimeSpan.Zero : submissions.TimeLeft - elapsed;
            var own = targets.In(space.Name);
            try
            {
                var (exitCode, isComplete) =
                    await StackDeploy.WaitAsync(own, space.Steps, deployment.RevisionIn(space), left, ct);
                if (exitCode != ExitCode.Ok)
                    return exitCode;
                areComplete &= isComplete;
            }
            catch (CliException e)
            {
                throw own.Hints.Apply(e);
            }
        }
        if (areComplete)
            await deployment.FinishAsync(ct);
        return ExitCode.Ok;
    }

    /// <summary>Reads all namespaces, and changes nothing.</summary>
    private async Task<(TargetNamespaces Targets, IReadOnlyList<NamespaceStep> Spaces)> ReadAsync(CancellationToken ct)
    {
        var targets = await TargetNamespaces.ReadAsync(_run, ct);
        return (targets, await ManifestSteps.MakeAsync(targets, _stack, _manifests, _prunes, ct));
    }
}
