using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys a stack from Kubernetes manifests, which may span several namespaces.</summary>
internal sealed class ManifestStack(Invocation run, TargetNamespaces targets, IReadOnlyList<NamespaceStep> spaces)
{
    /// <summary>Reads all namespaces, and changes nothing.</summary>
    public static async Task<ManifestStack> PreviewAsync(
        Invocation run, InputFiles files, bool prunes, CancellationToken ct)
    {
        var stack = StackNames.Check(run.Arguments[0]);
        var manifests = ManifestFiles.Read(run, files);
        if (stack == StackNames.Applied)
            throw CliException.Usage($"the stack name {stack} is reserved for swarmnet apply: choose another name");
        if (run.Has(ComposeFiles.Profiles))
            throw CliException.Usage($"{ComposeFiles.Profiles} applies only to Compose files, not to manifests");
        var targets = await TargetNamespaces.ReadAsync(run, ct);
        return new ManifestStack(run, targets, await ManifestSteps.MakeAsync(targets, stack, manifests, prunes, ct));
    }

    public async Task<int> DiffAsync(CancellationToken ct)
    {
        await new StackDeployment(spaces, run.Out).ValidateAsync(isPreview: true, ct);
        if (spaces.All(space => space.IsEmpty))
        {
            StackDifferences.Write(run.Out, new StackSteps());
            return ExitCode.Ok;
        }
        foreach (var space in spaces.Where(space => !space.IsEmpty))
        {
            if (space.IsNew)
                run.Out.WriteLine($"+ namespace {space.Name}");
            else if (space.Quota is not null)
                run.Out.WriteLine($"~ namespace {space.Name}: quota changed");
            else if (spaces.Count > 1 || space.Name != targets.Current)
                run.Out.WriteLine($"Namespace {space.Name}:");
            if (!space.Steps.IsEmpty)
                StackDifferences.Write(run.Out, space.Steps);
        }
        return ExitCode.Changes;
    }

    public async Task<int> DeployAsync(CancellationToken ct)
    {
        var deployment = new StackDeployment(spaces, run.Out);
        await deployment.ValidateAsync(isPreview: false, ct);
        if (spaces.All(space => space.IsEmpty && !space.Steps.Services.Any(step => step.IsSent)))
            run.Error.WriteLine(StackDeploy.UpToDate);
        await deployment.SendAsync([.. spaces.Where(RemovesFilesLate)], ct);
        await run.Out.FlushAsync(ct);
        var deployed = spaces.Where(space => !space.Steps.Services.IsEmpty).ToList();
        foreach (var name in deployed.Select(space => space.Name).Where(name => name != targets.Current))
            run.Error.WriteLine(targets.In(name).Hints.Apply(
                $"The stack has services in namespace {name}. Add -n {name} to commands for them: "
                + $"swarmnet stack ps {run.Arguments[0]}"));
        var (timeout, start) = (ConvergenceOptions.Timeout(run), run.Context.Clock.GetTimestamp());
        foreach (var (index, space) in deployed.Index())
        {
            // The namespaces converge at the same time, and share the timeout.
            var elapsed = index == 0 ? TimeSpan.Zero : run.Context.Clock.GetElapsedTime(start);
            var left = timeout - TimeSpan.FromSeconds((long)elapsed.TotalSeconds);
            var own = targets.In(space.Name);
            try
            {
                var exitCode = await StackDeploy.WaitAsync(
                    own, space.Steps, left < TimeSpan.Zero ? TimeSpan.Zero : left, ct);
                if (exitCode != ExitCode.Ok)
                    return exitCode;
                if (RemovesFilesLate(space))
                    await deployment.RemoveFilesAsync(space, ct);
            }
            catch (CliException e)
            {
                throw own.Hints.Apply(e);
            }
        }
        return ExitCode.Ok;
    }

    /// <summary>An update keeps the secrets and configs that it would fall back to until it has completed.</summary>
    private bool RemovesFilesLate(NamespaceStep space) => !run.IsOn("--detach") && !space.Steps.Services.IsEmpty;
}
