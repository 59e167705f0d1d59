using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Kubernetes;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys a stack from Kubernetes manifests, which may span several namespaces.</summary>
internal sealed class ManifestStack(Invocation cli, InputFiles files, StackDeployment deployment)
{
    public async Task<int> RunAsync(CancellationToken ct)
    {
        foreach (var flag in (string[])[StackBuild.FlagName, ComposeFiles.Profiles])
            if (cli.IsGiven(flag))
                throw CliException.Usage($"{flag} applies only to Compose files, not to manifests");
        if (deployment.Stack == StackNames.Applied)
            throw CliException.Usage(
                $"the stack name {StackNames.Applied} is reserved for swarmnet apply: choose another name");
        var manifests = ManifestFiles.Read(cli, files);
        var first = files.FullPath(files.Named[0]);
        var folder = cli.Context.ListFolder(first) is null ? Path.GetDirectoryName(first) : first;
        var commit = ProjectCommit.ReadAsync(
            cli.Context, deployment.IsDryRun || files.IsStandardInput(first) ? null : folder, ct);
        var (document, plan) = await DeployRetrier.WithFreshPlanAsync(() => SendAsync(manifests, commit, ct));
        return await deployment.FinishAsync(document, plan, ct);
    }

    private async Task<(DesiredStackDto, StackPlanDto)> SendAsync(
        ImmutableArray<Manifest> manifests, Task<GitCommitDto?> commit, CancellationToken ct)
    {
        var (targets, stack) = (await TargetNamespaces.ReadAsync(cli, manifests, ct), deployment.Stack);
        // The readers of one namespace must not see the objects of another. Writing takes as long as translating.
        var byNamespace = manifests.ToLookup(item => ManifestPlanner.NamespaceOf(item, targets.Current));
        var writing = Task.Run(() => byNamespace.ToDictionary(ns => ns.Key, ns => Manifest.SourceOf([.. ns])), ct);
        var namespaces = ManifestFiles.Plan(
            cli, stack, targets.Current, manifests,
            [.. targets.Existing.SelectMany(ns => ExistingObjects.In(ns.Name, ns, stack))], targets.Gateway).Namespaces;
        var releases = namespaces.Select(ns => new HelmRelease(ns, targets.ObjectsIn(ns.Namespace, ns.IsDefined)))
            .ToList();
        var (plans, sources) = (releases.ConvertAll(release => release.Plan()), await writing);
        var (sender, document) = (targets.Sender(namespaces.Select(ns => ns.Namespace)), await DocumentAsync());
        if (releases.Exists(release => release.MayNeedUpgrade))
        {
            var preview = await deployment.SendAsync(sender, document, ct, isPreview: true);
            foreach (var (index, release) in releases.Index())
                if (release.NeedsUpgrade(preview.Namespaces[index]))
                    plans[index] = release.PlanUpgrade(rerunsHooks: true);
            document = await DocumentAsync();
        }
        var plan = await deployment.SendAsync(sender, document, ct);
        foreach (var (ns, changes) in namespaces.Zip(plan.Namespaces))
            ComposeFiles.Warn(targets.In(ns.Namespace), ChartPasswords.Warnings(ns, changes));
        return (document, plan);

        async Task<DesiredStackDto> DocumentAsync()
        {
            var desired = namespaces.Zip(plans, (ns, one) => StackDocument.Of(one) with
            {
                Name = ns.Namespace, Create = ns.IsDefined, Quota = ns.Quota,
                Source = sources.GetValueOrDefault(ns.Namespace) ?? Manifest.SourceOf([]),
            });
            var whole = await targets.DocumentAsync([.. desired], ct);
            return whole with { Only = StackDocument.NamedServices(cli, plans), Commit = await commit };
        }
    }
}
